// Separates revocable resources from regular ones.
import { traitsOfResource } from "./metadata.ts";
import { type Resource, type Resources, scalarOf } from "./resources.ts";

/** The metadata of an unreserved revocable resource, as the API encodes it. */
export const REVOCABLE_META = '{"name":"","type":"SCALAR","revocable":{}}';

export function isRevocable(resource: Resource): boolean {
  return traitsOfResource(resource).revocable;
}

/** Returns the same list if nothing in it is revocable. */
export function withoutRevocable(resources: Resources): Resources {
  return resources.some(isRevocable) ? resources.filter((each) => !isRevocable(each)) : resources;
}

/** Only these can be revocable. A revocable task's disk and ports are regular resources. */
export function canBeRevocable(name: string): name is "cpus" | "mem" {
  return name === "cpus" || name === "mem";
}

/** Whether a task, a demand or an offer has any revocable resource. */
export function usesRevocable({ resources }: { readonly resources: Resources }): boolean {
  return resources.some(isRevocable);
}

/** `scalarOf` without the revocable part. */
export function regularScalarOf(resources: Resources, name: string): number {
  return scalarOf(withoutRevocable(resources), name);
}
