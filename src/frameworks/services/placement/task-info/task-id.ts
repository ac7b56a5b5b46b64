// Builds task ids from the instance id, the container name and the incarnation.
import type { Instance } from "../../model.ts";

/** The container name in an app's task id. */
export const APP_CONTAINER = "_app";

export function taskIdOf({ id, incarnation, idBase = 0 }: Instance, container: string): string {
  return `${id}.${container}.${idBase + incarnation}`;
}
