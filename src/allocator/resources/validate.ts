// Validates external resource data and combines it into canonical Resources. All external input must pass through here.
import { err, ok, type Result } from "../../kernel/result.ts";
import { mergeRanges, type Range } from "../../placement/resources/ranges.ts";
import {
  compareKeys,
  isEmptyValue,
  type Resource,
  type Resources,
  type ResourceValue,
} from "../../placement/resources/resources.ts";
import { mergeItems } from "../../placement/resources/sets.ts";
import {
  NAME_CHARACTERS_MAX,
  RANGE_END_MAX,
  RANGES_COUNT_MAX,
  RESOURCES_COUNT_MAX,
  SCALAR_MILLIS_MAX,
  SET_ITEMS_COUNT_MAX,
} from "../limits.ts";

/** V8 compares interned string literals by address, but sliced strings character by character. */
const COMMON_NAMES: readonly string[] = ["cpus", "disk", "gpus", "mem", "ports"];

/** One unvalidated resource. Ranges and items may be unsorted or repeated, and `meta` defaults to "". */
export interface ResourcePart {
  readonly name: string;
  readonly meta?: string;
  readonly value: ResourceValue;
}

/**
 * Validates the parts, combines those with equal name and metadata, and drops empty ones. A Resource is also a valid
 * part, so this is the safe way to add untrusted resources. The error message is meant for the client.
 */
export function makeResources(parts: readonly ResourcePart[]): Result<Resources, string> {
  const groups = new Map<string, PartGroup>();
  const kinds = new Map<string, ResourceValue["kind"]>();
  for (const { name, meta = "", value } of parts) {
    const error = validateName(name) ?? validateValue(value) ?? validateKind(kinds.get(name), value);
    if (error !== null) return err(`Resource '${name.slice(0, NAME_CHARACTERS_MAX)}': ${error}`);
    kinds.set(name, value.kind);
    const key = JSON.stringify([name, meta]);
    const existing = groups.get(key);
    if (existing === undefined) groups.set(key, { name, meta, values: [value] });
    else existing.values.push(value);
  }
  if (groups.size > RESOURCES_COUNT_MAX)
    return err(`more than ${RESOURCES_COUNT_MAX} different resources (RESOURCES_COUNT_MAX)`);
  return combineGroups([...groups.values()]);
}

/** Converts a scalar from the wire to thousandths, rounding to three decimals as Mesos does. */
export function toMillis(units: number): Result<number, string> {
  if (!Number.isFinite(units) || units < 0) return err("a scalar must be a finite, non-negative number");
  const millis = Math.abs(Math.round(units * 1_000));
  return millis > SCALAR_MILLIS_MAX ? err(tooLargeMessage()) : ok(millis);
}

interface PartGroup {
  readonly name: string;
  readonly meta: string;
  /** All values have the same kind. */
  readonly values: ResourceValue[];
}

function combineGroups(groups: readonly PartGroup[]): Result<Resources, string> {
  const resources: Resource[] = [];
  for (const { name, meta, values } of groups) {
    const value = combine(values);
    const error = validateSize(value);
    if (error !== null) return err(`Resource '${name}': ${error}`);
    if (!isEmptyValue(value)) resources.push({ name: internName(name), meta, value });
  }
  return ok(resources.sort(compareKeys));
}

function combine(values: readonly ResourceValue[]): ResourceValue {
  switch (values[0]?.kind) {
    case "ranges":
      return { kind: "ranges", ranges: mergeRanges(values.flatMap(rangesOf).map(plainRange)) };
    case "set":
      return { kind: "set", items: mergeItems(values.flatMap(itemsOf)) };
    default:
      return { kind: "scalar", millis: values.reduce((total, value) => total + millisOf(value), 0) };
  }
}

function millisOf(value: ResourceValue): number {
  return value.kind === "scalar" ? value.millis : 0;
}

function rangesOf(value: ResourceValue): readonly Range[] {
  return value.kind === "ranges" ? value.ranges : [];
}

function itemsOf(value: ResourceValue): readonly string[] {
  return value.kind === "set" ? value.items : [];
}

function plainRange({ begin, end }: Range): Range {
  return { begin, end };
}

function internName(name: string): string {
  return COMMON_NAMES.find((common) => common === name) ?? name;
}

function validateName(name: string): string | null {
  if (name === "") return "the name is empty";
  if (name.length > NAME_CHARACTERS_MAX)
    return `the name has more than ${NAME_CHARACTERS_MAX} characters (NAME_CHARACTERS_MAX)`;
  return null;
}

function validateKind(existing: ResourceValue["kind"] | undefined, value: ResourceValue): string | null {
  return existing === undefined || existing === value.kind ? null : `is both ${existing} and ${value.kind}`;
}

function validateValue(value: ResourceValue): string | null {
  if (value.kind === "scalar") return validateMillis(value.millis);
  if (value.kind === "ranges") return validateRanges(value.ranges);
  return value.items.some((item) => item.length > NAME_CHARACTERS_MAX)
    ? `an item has more than ${NAME_CHARACTERS_MAX} characters (NAME_CHARACTERS_MAX)`
    : null;
}

function validateMillis(millis: number): string | null {
  if (!Number.isSafeInteger(millis)) return "the scalar is not a whole number of thousandths";
  return millis < 0 ? "the scalar is negative" : millis > SCALAR_MILLIS_MAX ? tooLargeMessage() : null;
}

function validateRanges(ranges: readonly Range[]): string | null {
  for (const { begin, end } of ranges) {
    if (!Number.isSafeInteger(begin) || !Number.isSafeInteger(end)) return "range bounds must be integers";
    if (begin < 0 || end > RANGE_END_MAX)
      return `a range is not within 0 to ${RANGE_END_MAX} (RANGE_END_MAX)`;
    if (begin > end) return `the range ${begin}-${end} ends before it begins`;
  }
  return null;
}

function validateSize(value: ResourceValue): string | null {
  if (value.kind === "scalar") return value.millis > SCALAR_MILLIS_MAX ? tooLargeMessage() : null;
  if (value.kind === "ranges") {
    return value.ranges.length > RANGES_COUNT_MAX
      ? `more than ${RANGES_COUNT_MAX} ranges (RANGES_COUNT_MAX)`
      : null;
  }
  return value.items.length > SET_ITEMS_COUNT_MAX
    ? `more than ${SET_ITEMS_COUNT_MAX} items (SET_ITEMS_COUNT_MAX)`
    : null;
}

function tooLargeMessage(): string {
  return `a scalar exceeds ${SCALAR_MILLIS_MAX / 1_000}`;
}
