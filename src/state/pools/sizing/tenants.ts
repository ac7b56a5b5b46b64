// Sorts what runs on a machine by what has to happen before the machine can go.

import { POOL_MACHINE_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import { BATCH_LABEL, HANDOVER_LABEL } from "../../../kernel/declarations/handover-label.ts";
import { readTaskLabels } from "../../../kernel/declarations/task-labels.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import { workloadOf } from "../../declarations/workloads.ts";
import { liveTasksOn } from "../../drains/queries.ts";
import { frameworkOf } from "../../lookups.ts";
import type { Agent, ClusterState, Task } from "../../model.ts";

/**
 * - `batch`: the task ends by itself, and the machine waits for that.
 * - `movable`: a drain starts a replacement before it stops the task.
 * - `daemon`: every agent has such a task, so it ends with its machine.
 * - `fixed`: nothing would replace the task, so its machine stays.
 */
export type Tenancy = "batch" | "movable" | "daemon" | "fixed";

const LABELS = [BATCH_LABEL.key, "TEPUI_CONCURRENCY", "TEPUI_EVERY_AGENT", HANDOVER_LABEL];

/** Reading labels decodes the task, and each plan reads the tasks of every machine. */
const KNOWN = new WeakMap<Task, Tenancy>();

export function tenancyOf(state: ClusterState, task: Task): Tenancy {
  return KNOWN.getOrInsertComputed(task, () => {
    const [batch, concurrency, everyAgent, handover] = readTaskLabels(task.wire, LABELS);
    const kind = workloadOf(state, frameworkOf(state, task.frameworkId), task)?.kind;
    const ends = kind === "job" || concurrency !== undefined || task.terms?.timeLimitMs !== undefined;
    if (ends || batch === BATCH_LABEL.value) return "batch";
    if (kind !== "service") return "fixed";
    if (isTrue(everyAgent)) return "daemon";
    return Number(handover) > 0 ? "movable" : "fixed";
  });
}

export function tenantsOf(state: ClusterState, agent: Agent, ...kinds: readonly Tenancy[]): readonly Task[] {
  return liveTasksOn(state, agent).filter((task) => kinds.includes(tenancyOf(state, task)));
}

/** The path of the task's workload, or else its id. */
export function workloadPathOf(state: ClusterState, task: Task): string {
  return workloadOf(state, frameworkOf(state, task.frameworkId), task)?.path ?? task.id;
}

export function isMember({ wire }: Task): boolean {
  return isTrue(readTaskLabels(wire, ["TEPUI_MEMBERS"])[0]);
}

function isTrue(label: string | undefined): boolean {
  return label?.trim().toLowerCase() === "true";
}

export function holdsData({ volumes = [], rbdVolumes = [] }: Agent): boolean {
  return volumes.length + rbdVolumes.length > 0;
}

/** The agents of the ordered machines that run nothing but daemons. One that has just registered has no record yet. */
export function emptyMachines(state: ClusterState): readonly AgentId[] {
  return [...state.agents.values()].flatMap((agent) =>
    POOL_MACHINE_ATTRIBUTE in agent.spec.attributes && !isBusy(state, agent) ? agent.id : [],
  );
}

export function isBusy(state: ClusterState, agent: Agent): boolean {
  return liveTasksOn(state, agent).some((task) => tenancyOf(state, task) !== "daemon");
}
