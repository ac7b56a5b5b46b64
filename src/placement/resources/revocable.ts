// Separates revocable resources from regular ones.
import { traitsOfResource } from "./metadata.ts";
import type { Resource, Resources } from "./resources.ts";

/** The metadata of an unreserved revocable resource, as the API encodes it. */
export const REVOCABLE_META = '{"name":"","type":"SCALAR","revocable":{}}';

export function isRevocable(resource: Resource): boolean {
  return traitsOfResource(resource).revocable;
}

/** Returns the same list if nothing in it is revocable. */
export function withoutRevocable(resources: Resources): Resources {
  return resources.some(isRevocable) ? resources.filter((each) => !isRevocable(each)) : resources;
}
