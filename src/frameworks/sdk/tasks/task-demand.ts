// Describes what the tasks of `runTasks` need, for offers and for demand.

import { hashText } from "../../../kernel/random.ts";
import { portDemandOf } from "../placement/needs.ts";
import type { Demand } from "../scheduler/demand.ts";
import {
  clusterNetworkConstraints,
  gpuTypeConstraints,
  poolConstraints,
} from "../scheduler/offer-preferences.ts";
import { networksOf } from "./networks.ts";
import { requestedPorts } from "./ports.ts";
import { type TaskRequest, volumesOf } from "./task-request.ts";

/** Tasks with the same needs form one demand, which is named after the first of them. */
export function demandOfTasks(pending: readonly { readonly request: TaskRequest }[]): readonly Demand[] {
  const groups = new Map<string, Demand & { count: number }>();
  for (const task of pending) {
    const { request } = task;
    const { demand, key } = kindOf(task);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { ...demand, name: request.name ?? request.id, count: 1 });
    else group.count++;
  }
  return [...groups.values()];
}

/** Tasks with the same key have the same needs. */
export interface TaskKind {
  readonly key: string;
  readonly demand: Demand;
}

const KINDS = new WeakMap<object, TaskKind>();

export function kindOf(task: { readonly request: TaskRequest }): TaskKind {
  const known = KINDS.get(task);
  if (known !== undefined) return known;
  const demand = withTimeLimit(describeRequest(task.request), task.request);
  const kind = { key: JSON.stringify(demand), demand };
  KINDS.set(task, kind);
  return kind;
}

/** Adds what `runTasks` declares for each task. */
export function launchOf(request: TaskRequest): TaskRequest {
  const demandId = request.timeLimitSeconds === undefined ? undefined : kindOf({ request }).demand.id;
  return { batch: true, ...request, ...(demandId !== undefined && { demandId }) };
}

/** A demand with a time limit may use held resources. It needs an id, so that no other task takes their offers. */
function withTimeLimit(demand: Demand, { timeLimitSeconds = 0, killGraceSeconds = 0 }: TaskRequest): Demand {
  if (!(timeLimitSeconds > 0)) return demand;
  const limited = { ...demand, timeLimitSeconds: timeLimitSeconds + killGraceSeconds };
  return { ...limited, id: `tasks-${hashText(JSON.stringify(limited))}` };
}

function describeRequest(request: TaskRequest): Demand {
  const { cpus, mem, gpus, gpuType, priority = 0, ports } = request;
  const image = request.image ?? request.container?.docker?.image;
  return {
    resources: { cpus, mem, ...(gpus ? { gpus } : {}) },
    priority,
    ...portDemandOf(requestedPorts(ports)),
    networks: networksOf(request),
    ...(image && { containerImages: [image] }),
    namedVolumes: volumesOf(request),
    constraints: [
      [
        ...clusterNetworkConstraints(networksOf(request)),
        ...gpuTypeConstraints(gpuType),
        ...poolConstraints(request.pool),
        ...(request.constraints ?? []),
      ],
    ],
  };
}
