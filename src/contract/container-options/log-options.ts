// Parses Docker's `log-opt` parameter.
import { parseBytes } from "./docker-values.ts";

/** Each output stream retains up to `maxBytes` × `maxFiles`. */
export interface LogRotation {
  /** 0 disables rotation. */
  readonly maxBytes: number;
  readonly maxFiles: number;
}

/** Parses a size such as `10m`. Returns 0 for `-1`, Docker's value for no limit, and undefined if invalid. */
export function parseMaxSize(text: string): number | undefined {
  return text.trim() === "-1" ? 0 : parseBytes(text);
}

/**
 * Options other than `max-size` and `max-file` configure Docker's logging drivers, and are ignored.
 * @returns a description of the expected format if the value is invalid
 */
export function parseLogOption(
  option: string,
  draft: { logRotation?: Partial<LogRotation> },
): string | undefined {
  const [name = "", value = ""] = option.split(/=(.*)/s);
  const key = name.trim().toLowerCase();
  if (key === "max-size") {
    const maxBytes = parseMaxSize(value);
    if (maxBytes === undefined) return 'a size such as "max-size=10m"';
    draft.logRotation = { ...draft.logRotation, maxBytes };
  } else if (key === "max-file") {
    if (!/^\s*0*[1-9]\d{0,5}\s*$/.test(value)) return 'a count such as "max-file=3"';
    draft.logRotation = { ...draft.logRotation, maxFiles: Number(value) };
  }
  return undefined;
}
