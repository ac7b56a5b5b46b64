// Swarm's tasks: the instances of a service's app, and its latest failed task.
import { type Condition, type Instance, instancesOf, type TaskFailure } from "../../services/public.ts";
import { isReady, isUpToDate } from "./app-state.ts";
import { swarmIdOf } from "./find.ts";
import { REVISION_LABEL, type Service } from "./model.ts";
import type { ServiceSpec } from "./spec/types.ts";

export interface SwarmTask {
  readonly id: string;
  readonly name: string;
  readonly service: Service;
  readonly spec: ServiceSpec;
  /** Absent in a global service. */
  readonly slot: number | undefined;
  readonly isUpToDate: boolean;
  readonly desiredState: "running" | "shutdown";
  readonly state: string;
  readonly since: number;
  readonly error?: string | undefined;
  readonly agentId?: string | undefined;
  /** The Mesos task id. Absent until the task is placed. */
  readonly taskId?: string | undefined;
  readonly containerId?: string | undefined;
}

const STATES: Partial<Record<Condition, string>> = {
  Scheduled: "pending",
  Provisioned: "assigned",
  Staging: "preparing",
  Starting: "starting",
  Running: "running",
  Killing: "running",
  Unreachable: "orphaned",
  UnreachableInactive: "orphaned",
};

/** Instances have no slots, so each group of tasks is numbered in the order of creation. */
export function tasksOf(service: Service): readonly SwarmTask[] {
  const { state, appId } = service;
  const failure = state.lastFailures.get(appId);
  const current = instancesOf(state, appId).map((instance) => instanceTask(service, instance));
  const hasFailed =
    failure !== undefined &&
    failure.at >= service.createdAt &&
    current.every(({ taskId }) => taskId !== failure.taskId);
  const counts = new Map<string, number>();
  return [...current, ...(hasFailed ? [failedTask(failure)] : [])].map(({ version, ...task }) => {
    const isCurrent = isUpToDate(service, version);
    const group = `${isCurrent} ${task.desiredState}`;
    counts.set(group, (counts.get(group) ?? 0) + 1);
    const slot = service.spec.Mode.Global === undefined ? counts.get(group) : undefined;
    const name = `${service.name}.${slot ?? task.agentId}.${task.id}`;
    return { ...task, service, slot, name, isUpToDate: isCurrent, spec: specAt(service, version) };
  });
}

type Unnumbered = Omit<SwarmTask, "service" | "slot" | "name" | "isUpToDate" | "spec"> & {
  readonly version: string;
};

function instanceTask({ state, appId }: Service, instance: Instance): Unnumbered {
  const { condition, goal, place, since, specVersion } = instance;
  const [task] = condition === "Scheduled" ? [] : Object.values(instance.tasks);
  const reason = task === undefined ? state.offers.get(appId)?.unusedOffers[0]?.reason : undefined;
  const isWanted = goal === "Running" && condition !== "Killing" && STATES[condition] !== "orphaned";
  return {
    id: swarmIdOf(task?.id ?? instance.id),
    version: specVersion,
    desiredState: isWanted ? "running" : "shutdown",
    // As in Swarm, a task is starting until it is healthy.
    state:
      condition === "Running" && !isReady(state, instance) ? "starting" : (STATES[condition] ?? "shutdown"),
    since,
    error: reason && `no suitable node (${reason}); see tepui why ${appId}`,
    agentId: task && place?.agentId,
    taskId: task?.id,
    containerId: task?.containerId,
  };
}

function failedTask({ taskId, agentId, state, message, specVersion, at }: TaskFailure): Unnumbered {
  const result = state === "TASK_FINISHED" ? { state: "complete" } : { state: "failed", error: message };
  return {
    id: swarmIdOf(taskId),
    version: specVersion,
    desiredState: "shutdown",
    since: at,
    agentId,
    taskId,
    ...result,
  };
}

function specAt({ state, appId, spec, digest, previous }: Service, version: string): ServiceSpec {
  const own = state.versions.get(appId)?.get(version)?.definition.labels?.[REVISION_LABEL];
  return own !== digest && previous !== undefined && own === previous.digest ? previous.spec : spec;
}
