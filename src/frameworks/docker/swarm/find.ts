// Finds and filters Swarm's objects, which all have an id and a name.
import { EngineError, invalid } from "../http/errors.ts";
import type { Filters } from "../http/query.ts";
import { digestOf } from "../networks/model.ts";

interface Named {
  readonly id: string;
  readonly name: string;
}

/** Swarm's ids have 25 characters. */
export function swarmIdOf(...parts: readonly string[]): string {
  return digestOf(...parts).slice(0, 25);
}

/** By id, name or unique id prefix. */
export function findByReference<Item extends Named>(
  kind: string,
  all: readonly Item[],
  reference: string,
): Item {
  const exact = all.find(({ id }) => id === reference) ?? all.find(({ name }) => name === reference);
  const [found, other] = exact === undefined ? all.filter(({ id }) => id.startsWith(reference)) : [exact];
  if (found === undefined || reference === "") throw new EngineError(404, `${kind} ${reference} not found`);
  if (other !== undefined) throw invalid(`${kind} ${reference} is ambiguous`);
  return found;
}

/** The filters `id` and `name` are prefixes. */
export function matchesPrefixes(filters: Filters, { id, name }: Named): boolean {
  return (
    filters.matches("id", (prefix) => id.startsWith(prefix)) &&
    filters.matches("name", (prefix) => name.toLowerCase().startsWith(prefix.toLowerCase()))
  );
}

export function checkVersion(current: number, requested: number | undefined): void {
  if (requested === undefined) throw invalid("the parameter version is required");
  if (requested !== current) throw new EngineError(409, "update out of sequence");
}

export function timeOf(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
