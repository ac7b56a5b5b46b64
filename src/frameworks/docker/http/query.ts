// Parses query parameters in all the forms that Docker's clients send.
import { isObject } from "../../../kernel/is-object.ts";
import { parseJson } from "../../../kernel/text/json.ts";
import { type EngineError, invalid } from "./errors.ts";

const FALSE_VALUES = new Set(["", "0", "no", "false", "none"]);

/** As in Docker, every value that is not a spelling of false is true. */
export function booleanParam(query: URLSearchParams, name: string, whenAbsent = false): boolean {
  const value = query.get(name);
  return value === null ? whenAbsent : !FALSE_VALUES.has(value.trim().toLowerCase());
}

/** @returns undefined if the parameter is absent or empty */
export function textParam(query: URLSearchParams, name: string): string | undefined {
  return query.get(name) || undefined;
}

/** @returns undefined if the parameter is absent or empty */
export function integerParam(query: URLSearchParams, name: string): number | undefined {
  const value = query.get(name)?.trim();
  if (!value) return undefined;
  if (!/^[+-]?\d{1,15}$/.test(value))
    throw invalid(`invalid value for ${name}: ${JSON.stringify(value)} is not an integer`);
  return Number(value);
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};
const DURATION_PART = /(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/g;

/** Parses a Go duration such as `1h30m`. */
function durationMs(text: string): number | undefined {
  if (text === "" || text.replace(DURATION_PART, "") !== "") return undefined;
  let total = 0;
  for (const [, amount, unit = ""] of text.matchAll(DURATION_PART))
    total += Number(amount) * (UNIT_MS[unit] ?? 0);
  return total;
}

/**
 * Parses Unix seconds with an optional fraction, an RFC 3339 date or time, or a duration before `now`.
 * @returns milliseconds since the epoch, with a fraction
 */
export function parseTime(name: string, text: string, now: number): number {
  const value = text.trim();
  if (/^-?\d+(\.\d+)?$/.test(value)) return Number(value) * 1000;
  const ago = durationMs(value);
  if (ago !== undefined) return now - ago;
  const time = /^\d{4}-\d\d-\d\d/.test(value) ? Date.parse(value) : Number.NaN;
  if (Number.isNaN(time))
    throw invalid(`invalid value for ${name}: ${JSON.stringify(text)} is not a time or duration`);
  return time;
}

/** Like `parseTime`. @returns undefined if the parameter is absent, empty or 0 */
export function timeParam(query: URLSearchParams, name: string, now: number): number | undefined {
  const value = query.get(name)?.trim();
  return value ? parseTime(name, value, now) || undefined : undefined;
}

/** The `filters` parameter. A filter that is absent matches everything. */
export interface Filters {
  values(name: string): readonly string[];
  /** Whether `test` accepts one of the filter's values. */
  matches(name: string, test: (value: string) => boolean): boolean;
  /** Whether the labels have every `label` (`KEY` or `KEY=VALUE`) and, for prune, do not have every `label!`. */
  matchesLabels(labels: Readonly<Record<string, string>> | null | undefined): boolean;
  /** The value of a filter such as `dangling`. */
  boolean(name: string): boolean | undefined;
  /** The value of a filter such as `until`, as `parseTime` returns it. */
  time(name: string, now: number): number | undefined;
}

function invalidFilter(detail?: string): EngineError {
  return invalid(detail === undefined ? "invalid filter" : `invalid filter '${detail}'`);
}

/** Values are a list, or the keys of an object. */
function filterValues(value: unknown): readonly string[] {
  if (value === null) return [];
  if (Array.isArray(value) && value.every((each) => typeof each === "string")) return value;
  if (isObject(value) && Object.values(value).every((each) => typeof each === "boolean"))
    return Object.keys(value);
  throw invalidFilter();
}

function parseFilters(text: string): ReadonlyMap<string, readonly string[]> {
  const parsed = parseJson(text);
  if (parsed === null) return new Map();
  if (!isObject(parsed)) throw invalidFilter();
  return new Map(Object.entries(parsed).map(([name, value]) => [name, filterValues(value)]));
}

function hasLabel(labels: Readonly<Record<string, string>>, filter: string): boolean {
  const split = filter.indexOf("=");
  const key = split < 0 ? filter : filter.slice(0, split);
  return Object.hasOwn(labels, key) && (split < 0 || labels[key] === filter.slice(split + 1));
}

function booleanFilter(name: string, values: readonly string[]): boolean | undefined {
  if (values.length === 0) return undefined;
  if (values.every((value) => /^(1|true)$/i.test(value))) return true;
  if (values.every((value) => /^(0|false)$/i.test(value))) return false;
  throw invalidFilter(`${name}=[${values.join(" ")}]`);
}

/** Throws 400 for malformed JSON and for a filter that is not in `accepted`. */
export function filtersParam(query: URLSearchParams, accepted: readonly string[]): Filters {
  const filters = parseFilters(query.get("filters") || "{}");
  for (const name of filters.keys()) if (!accepted.includes(name)) throw invalidFilter(name);
  const values = (name: string) => filters.get(name) ?? [];
  return {
    values,
    matches: (name, test) => values(name).length === 0 || values(name).some((value) => test(value)),
    matchesLabels(labels) {
      const has = (filter: string) => hasLabel(labels ?? {}, filter);
      return values("label").every(has) && (values("label!").length === 0 || !values("label!").every(has));
    },
    boolean: (name) => booleanFilter(name, values(name)),
    time(name, now) {
      const [value, ...others] = values(name);
      if (others.length > 0) throw invalid(`more than one ${name} filter specified`);
      return value === undefined ? undefined : parseTime(name, value, now);
    },
  };
}
