// Summarizes the pending tasks of `runTasks` as demand.

import type { Demand } from "../scheduler/demand.ts";
import { clusterNetworkConstraints, gpuTypeConstraints } from "../scheduler/offer-preferences.ts";
import { networksOf } from "./networks.ts";
import { type TaskRequest, volumesOf } from "./task-request.ts";

/** Tasks with the same needs form one demand, which is named after the first of them. */
export function demandOfTasks(pending: readonly { readonly request: TaskRequest }[]): readonly Demand[] {
  const groups = new Map<string, Demand & { count: number }>();
  for (const { request } of pending) {
    const needs = needsOf(request);
    const key = JSON.stringify(needs);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { ...needs, name: request.name ?? request.id, count: 1 });
    else group.count++;
  }
  return [...groups.values()];
}

function needsOf(request: TaskRequest): Demand {
  const { cpus, mem, gpus, gpuType, priority = 0, ports = [] } = request;
  return {
    resources: { cpus, mem, ...(gpus ? { gpus } : {}) },
    priority,
    ports: ports.flatMap(({ host }) => host ?? []),
    namedVolumes: volumesOf(request),
    constraints: [[...clusterNetworkConstraints(networksOf(request)), ...gpuTypeConstraints(gpuType)]],
  };
}
