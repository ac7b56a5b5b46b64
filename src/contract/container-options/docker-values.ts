// Parses sizes and booleans in Docker's formats.
import type { Parameter } from "../types.ts";

const UNITS: Readonly<Record<string, number>> = { "": 0, k: 1, m: 2, g: 3, t: 4, p: 5 };

/** Parses `512m`, `1.5g`, `64kb` or `1000` to bytes, in powers of 1,024. Returns undefined if invalid. */
export function parseBytes(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*([kmgtp]?)i?b?$/i.exec(text.trim());
  const power = UNITS[(match?.[2] ?? "").toLowerCase()];
  if (match === null || power === undefined) return undefined;
  const bytes = Math.floor(Number(match[1]) * 1024 ** power);
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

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
