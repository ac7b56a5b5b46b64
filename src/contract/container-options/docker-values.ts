// Parses sizes and booleans in Docker's formats.
import type { Parameter } from "../types.ts";

export { parseBytes } from "../../kernel/text/sizes.ts";

/** Accepts `true`, `t`, `1` or an empty string, and `false`, `f` or `0`. Returns undefined otherwise. */
export function parseBoolean(text: string): boolean | undefined {
  const normalized = text.trim().toLowerCase();
  if (["", "true", "1", "t"].includes(normalized)) return true;
  return ["false", "0", "f"].includes(normalized) ? false : undefined;
}

/** Whether a boolean option of `docker run` is set. */
export function hasFlag(
  parameters: readonly Parameter[] = [],
  name: "tty" | "interactive" | "privileged",
): boolean {
  return parameters.some(({ key, value }) => key.trim() === name && parseBoolean(value) === true);
}
