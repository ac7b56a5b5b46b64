// Bugs in how clients follow an election.
import type { Mutant } from "../mutant.ts";

function mutant(
  id: string,
  seed: number,
  why: string,
  file: string,
  old: string,
  replacement: string,
): Mutant {
  return {
    id,
    why,
    edits: [{ file: `src/${file}.ts`, old, new: replacement }],
    world: "failover",
    seed,
    ticks: 4_000,
  };
}

export const FAILOVER_MUTANTS: readonly Mutant[] = [
  mutant(
    "73a",
    1,
    "An agent does not ask the other masters.",
    "agents/election-watch",
    "if (!isCrowded) this.#start(master).respondedIn(term);",
    "",
  ),
  mutant(
    "73b",
    1,
    "The SDK watches only until the response begins.",
    "frameworks/sdk/transport/watched-request",
    "if (term === undefined) watch.end();",
    "if (true) watch.end();",
  ),
  mutant(
    "73c",
    1,
    "The SDK leaves a leader after two seconds.",
    "frameworks/sdk/limits",
    "export const REQUEST_TIMEOUT_MS = 10_000;",
    "export const REQUEST_TIMEOUT_MS = 2_000;",
  ),
];
