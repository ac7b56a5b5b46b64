// Renders resources as the legacy endpoints do: one object of numbers and strings, summed over reservations.
import type { Resource } from "../../contract/types.ts";

export type Json = { readonly [field: string]: unknown };

const ALWAYS_INCLUDED = ["disk", "mem", "gpus", "cpus"] as const;
/** Amounts are exact to three decimals. */
const PRECISION = 1_000;

export function renderResources(all: readonly Resource[]): Json {
  const resources = all.map((each) => (each.revocable ? { ...each, name: `${each.name}_revocable` } : each));
  const names = new Set([...ALWAYS_INCLUDED, ...resources.map(({ name }) => name)]);
  return Object.fromEntries([...names].map((name) => [name, renderAmount(resources, name)]));
}

function renderAmount(resources: readonly Resource[], name: string): number | string {
  const matching = resources.filter((resource) => resource.name === name);
  if (matching.some(({ type }) => type === "RANGES")) return `[${mergedRanges(matching).join(", ")}]`;
  if (matching.some(({ type }) => type === "SET"))
    return `{${[...new Set(matching.flatMap(itemsOf))].join(", ")}}`;
  return sumScalar(matching, name);
}

export function sumScalar(resources: readonly Resource[], name: string): number {
  const matching = resources.filter((resource) => resource.name === name);
  return (
    matching.reduce((sum, { scalar }) => sum + Math.round((scalar?.value ?? 0) * PRECISION), 0) / PRECISION
  );
}

function itemsOf({ set }: Resource): readonly string[] {
  return set?.item ?? [];
}

/** Merges adjacent ranges. */
function mergedRanges(resources: readonly Resource[]): readonly string[] {
  const ranges = resources.flatMap(({ ranges }) => ranges?.range ?? []).sort((a, b) => a.begin - b.begin);
  const merged: { begin: number; end: number }[] = [];
  for (const { begin, end } of ranges) {
    const last = merged.at(-1);
    if (last !== undefined && begin <= last.end + 1) last.end = Math.max(last.end, end);
    else merged.push({ begin, end });
  }
  return merged.map(({ begin, end }) => `${begin}-${end}`);
}

/** Converts to the v1 API's format, with a `reservations` list. */
export function toRefinedFormat({ role, ...resource }: Resource): Resource {
  if (role === undefined || role === "*" || resource.reservations !== undefined) return resource;
  return { ...resource, reservations: [{ type: "STATIC", role }] };
}

/** Returns the role of the last reservation, or null if the resource is unreserved. */
export function reservedRole({ reservations, role }: Resource): string | null {
  const last = reservations?.at(-1)?.role;
  if (last !== undefined) return last;
  return role === undefined || role === "*" ? null : role;
}
