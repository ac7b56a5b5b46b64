// Parses a position in a log, for `--at`, `--from` and `--to` of every tool. Its meaning depends on the log (resolve.ts).
import { parseDurationMs } from "../../kernel/parse-duration.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { parseTypedTime, type TypedTime } from "./typed-time.ts";

export type TimePosition =
  /** Milliseconds since the epoch. */
  | { readonly kind: "wall"; readonly ms: number }
  | { readonly kind: "ago"; readonly ms: number }
  | { readonly kind: "typed"; readonly time: TypedTime };

export type LogPosition =
  | { readonly kind: "index"; readonly index: number }
  | { readonly kind: "end"; readonly end: "first" | "last" }
  | TimePosition;

/** The accepted formats, for help texts. */
export const POSITION_FORMATS =
  'a log index, 14:05, "14:05 UTC", "2026-12-21 14:05 Europe/Berlin", first, last, or 10m for ten minutes ago; times without a zone are local';

/** Larger numbers are read as milliseconds since the epoch, as in the events' JSON. No log has that many entries. */
const INDEX_MAX = 1e12;

export function parsePosition(typed: string): Result<LogPosition, string> {
  const text = typed.trim();
  if (/^\d{1,15}$/.test(text)) {
    const number = Number(text);
    return ok(number < INDEX_MAX ? { kind: "index", index: number } : { kind: "wall", ms: number });
  }
  if (/^first$/i.test(text)) return ok({ kind: "end", end: "first" });
  if (/^(last|end)$/i.test(text)) return ok({ kind: "end", end: "last" });
  const ago = parseDurationMs(text.replace(/ ?ago$/i, ""));
  if (ago !== null) return ok({ kind: "ago", ms: Math.round(ago) });
  const time = parseTypedTime(text);
  return time === null
    ? err(`invalid position "${text}": expected ${POSITION_FORMATS}`)
    : ok({ kind: "typed", time });
}
