// Validates and generates container names.
import type { Random } from "../../../kernel/ports.ts";
import { below, pick } from "../../../kernel/random.ts";
import { invalid } from "../http/errors.ts";
import { CONTAINER_NAME_CHARACTERS_MAX } from "./limits.ts";

const ADJECTIVES = (
  "amber ancient bold bright broad calm clear cloudy cool deep distant dry early foggy fresh gentle golden " +
  "green hidden high icy long lush misty narrow quiet rainy rocky sandy silver steep sunny tall warm wide windy"
).split(" ");
const NOUNS = (
  "basin bay brook butte canyon cape cave cliff cove creek delta dune fjord forest glacier gorge grove harbor " +
  "hill island lagoon lake marsh meadow mesa oasis peak plateau prairie reef ridge river savanna summit valley"
).split(" ");

/** @returns the name without its optional leading slash @throws EngineError 400 */
export function parseContainerName(text: string, errorPrefix = ""): string {
  const name = text.replace(/^\//, "");
  if (name.length > CONTAINER_NAME_CHARACTERS_MAX)
    throw invalid(`a container name has at most ${CONTAINER_NAME_CHARACTERS_MAX} characters`);
  if (/^[a-zA-Z0-9][a-zA-Z0-9_.-]+$/.test(name)) return name;
  throw invalid(`${errorPrefix}Invalid container name (${text}), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed`);
}

/** Each collision widens the range of the numeric suffix. */
export function generateName(random: Random, isTaken: (name: string) => boolean): string {
  for (let range = 1; ; range *= 10) {
    const name = `${pick(random, ADJECTIVES)}_${pick(random, NOUNS)}${below(random, range) || ""}`;
    if (!isTaken(name)) return name;
  }
}
