// The Resources type and its exact arithmetic: scalars in integer thousandths, ranges and sets. The API layer converts
// to and from the wire format, and text.ts handles the text form.
import { assert } from "../../kernel/assert.ts";
import { compareText } from "../../kernel/ids.ts";
import { containsRanges, mergeRanges, type Range, withoutRanges } from "./ranges.ts";
import { containsItems, mergeItems, withoutItems } from "./sets.ts";

export type { Range } from "./ranges.ts";

export type ResourceValue =
  /** A non-negative integer, in thousandths of a CPU, megabyte or GPU. */
  | { readonly kind: "scalar"; readonly millis: number }
  /** Sorted, disjoint, not adjacent. */
  | { readonly kind: "ranges"; readonly ranges: readonly Range[] }
  /** Sorted by code unit, without duplicates. */
  | { readonly kind: "set"; readonly items: readonly string[] };

export interface Resource {
  /** `cpus`, `mem`, `disk`, `ports`, `gpus`, or a custom name. */
  readonly name: string;
  /**
   * The metadata that distinguishes resources with the same name (reservations, disk, provider, shared, revocable), as
   * canonical JSON. It is "" for a plain unreserved resource. Resources combine only if name and meta are equal.
   */
  readonly meta: string;
  readonly value: ResourceValue;
}

/** Sorted by name, then meta, with one non-empty element per pair. Only this module's functions create values. */
export type Resources = readonly Resource[];

/** Not frozen, because V8 does not optimize a loop that has seen a frozen array. */
export const NO_RESOURCES: Resources = [];

export function isEmpty(resources: Resources): boolean {
  return resources.length === 0;
}

/**
 * Returns the total of the named scalar in thousandths, ignoring metadata. Returns 0 if it is missing or not a scalar.
 */
export function scalarOf(resources: Resources, name: string): number {
  let millis = 0;
  let isFound = false;
  for (const resource of resources) {
    if (resource.name === name) {
      isFound = true;
      if (resource.value.kind === "scalar") millis += resource.value.millis;
    } else if (isFound) {
      break;
    }
  }
  return millis;
}

/**
 * Adds scalars and takes the union of ranges and sets. Resources with the same name must have the same kind. For
 * untrusted input use `makeResources`, which returns an error instead of throwing.
 */
export function add(a: Resources, b: Resources): Resources {
  if (b.length === 0) return a;
  if (a.length === 0) return b;
  const result: Resource[] = [];
  let index = 0;
  let right = b[index];
  for (const left of a) {
    while (right !== undefined && compareKeys(right, left) < 0) {
      result.push(right);
      right = b[++index];
    }
    if (right === undefined || compareKeys(right, left) !== 0) {
      result.push(left);
    } else {
      result.push(withValue(left, addValues(left.value, right.value)));
      right = b[++index];
    }
  }
  while (right !== undefined) {
    result.push(right);
    right = b[++index];
  }
  return result;
}

/** Returns the sum of `count` copies, which is at least 1. */
export function multiply(resources: Resources, count: number): Resources {
  return resources.map((resource) =>
    resource.value.kind === "scalar"
      ? withValue(resource, { kind: "scalar", millis: resource.value.millis * count })
      : resource,
  );
}

/** Returns `a` minus `b`. `a` must contain `b`. */
export function subtract(a: Resources, b: Resources): Resources {
  assert(contains(a, b), "resources to subtract are not contained", { from: a, take: b });
  return without(a, b);
}

/**
 * Saturating subtraction: returns `a` minus `b`, never negative. If the kinds differ, the resource is removed entirely.
 * That happens when an agent reregisters with a scalar in place of a set that is still in use.
 */
export function without(a: Resources, b: Resources): Resources {
  if (a === b) return NO_RESOURCES;
  if (b.length === 0) return a;
  const remaining: Resource[] = [];
  let index = 0;
  for (const resource of a) {
    let subtrahend = b[index];
    while (subtrahend !== undefined && compareKeys(subtrahend, resource) < 0) subtrahend = b[++index];
    if (subtrahend === undefined || compareKeys(subtrahend, resource) !== 0) {
      remaining.push(resource);
      continue;
    }
    const value = withoutValue(resource.value, subtrahend.value);
    if (!isEmptyValue(value)) remaining.push(withValue(resource, value));
  }
  return remaining;
}

/** Whether `a` contains `b`, matching by name and metadata. */
export function contains(a: Resources, b: Resources): boolean {
  if (a === b || b.length === 0) return true;
  let index = 0;
  for (const required of b) {
    let available = a[index];
    // A test for equality is much faster than ordering two strings.
    while (available !== undefined && (available.name !== required.name || available.meta !== required.meta))
      available = a[++index];
    if (available === undefined || !containsValue(available.value, required.value)) return false;
  }
  return true;
}

export function equal(a: Resources, b: Resources): boolean {
  return a === b || (a.length === b.length && contains(a, b) && contains(b, a));
}

/** Whether `a` and `b` have a range value or set item in common. Scalars never overlap. */
export function overlap(a: Resources, b: Resources): boolean {
  if (a.length === 0 || b.every((resource) => resource.value.kind === "scalar")) return false;
  const nonScalars = b.filter((resource) => resource.value.kind !== "scalar");
  return !equal(without(nonScalars, a), nonScalars);
}

export function sum(all: Iterable<Resources>): Resources {
  let total = NO_RESOURCES;
  for (const resources of all) total = add(total, resources);
  return total;
}

/** The sort order of Resources: by name, then meta. */
export function compareKeys(a: Resource, b: Resource): number {
  if (a.name !== b.name) return compareText(a.name, b.name);
  return a.meta === b.meta ? 0 : compareText(a.meta, b.meta);
}

export function isEmptyValue(value: ResourceValue): boolean {
  if (value.kind === "scalar") return value.millis === 0;
  return value.kind === "ranges" ? value.ranges.length === 0 : value.items.length === 0;
}

/** The log and snapshots store the fields in this order. */
function withValue({ name, meta }: Resource, value: ResourceValue): Resource {
  return { name, meta, value };
}

function addValues(a: ResourceValue, b: ResourceValue): ResourceValue {
  if (a.kind === "scalar" && b.kind === "scalar") return { kind: "scalar", millis: a.millis + b.millis };
  if (a.kind === "ranges" && b.kind === "ranges") {
    return { kind: "ranges", ranges: mergeRanges([...a.ranges, ...b.ranges]) };
  }
  assert(a.kind === "set" && b.kind === "set", "resources with the same name differ in kind", { a, b });
  return { kind: "set", items: mergeItems([...a.items, ...b.items]) };
}

function withoutValue(a: ResourceValue, b: ResourceValue): ResourceValue {
  if (a.kind === "scalar" && b.kind === "scalar") {
    return { kind: "scalar", millis: Math.max(0, a.millis - b.millis) };
  }
  if (a.kind === "ranges" && b.kind === "ranges") {
    return { kind: "ranges", ranges: withoutRanges(a.ranges, b.ranges) };
  }
  if (a.kind === "set" && b.kind === "set") return { kind: "set", items: withoutItems(a.items, b.items) };
  return { kind: "scalar", millis: 0 };
}

function containsValue(a: ResourceValue, b: ResourceValue): boolean {
  if (a.kind === "scalar" && b.kind === "scalar") return a.millis >= b.millis;
  if (a.kind === "ranges" && b.kind === "ranges") return containsRanges(a.ranges, b.ranges);
  return a.kind === "set" && b.kind === "set" && containsItems(a.items, b.items);
}

/** Merges the resources of each name, without their reservations and other metadata. */
export function unreserved(resources: Resources): Resources {
  return sum(resources.map((each) => [{ ...each, meta: "" }]));
}
