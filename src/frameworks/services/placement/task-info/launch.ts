// The resources allocated to an instance, and the operations that launch it.

import type { ExecutorInfo, Offer, OfferOperation, Resource, TaskInfo } from "../../../../contract/types.ts";
import type { Place } from "../../../shared/placement/place.ts";
import type { SecretOf } from "../../../shared/tasks/secrets.ts";
import type { PlacementRequest } from "../../interfaces.ts";

export interface Grant {
  readonly offer: Offer;
  readonly place: Place;
  readonly request: PlacementRequest;
  /** One list per resource request, in the same order. */
  readonly resources: readonly (readonly Resource[])[];
  readonly volumes: readonly Resource[];
  readonly ports: readonly Resource[];
  /** Parallel to the definition's ports, with 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
  readonly secretOf: SecretOf;
}

export interface Launch {
  readonly operation: OfferOperation;
  /** Task id and host ports, by container name. */
  readonly tasks: Readonly<Record<string, { readonly id: string; readonly hostPorts: readonly number[] }>>;
}

export function launch(task: TaskInfo): OfferOperation {
  return { type: "LAUNCH", launch: { task_infos: [task] } };
}

export function launchGroup(executor: ExecutorInfo, tasks: readonly TaskInfo[]): OfferOperation {
  return { type: "LAUNCH_GROUP", launch_group: { executor, task_group: { tasks } } };
}
