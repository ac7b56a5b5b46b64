// The requests of users. Each one changes the state, or returns Docker's refusal.

import type { Container, Endpoint, Health, PublishedPort } from "../model.ts";
import { assignAddresses } from "./addresses.ts";
import { DOCKER_CONTAINERS_MAX } from "./limits.ts";
import type { Refusal, Stop, Tracked } from "./model.ts";
import { homeName } from "./model.ts";
import { removeContainer } from "./removal.ts";
import { restartOnKill } from "./restarts.ts";
import { call, changed, emit, type Step, save, track } from "./step.ts";
import {
  abandonGoal,
  failGoal,
  KILLED_EXIT_CODE,
  newStart,
  SIGKILL,
  START_FAILED_EXIT_CODE,
} from "./transitions.ts";

export type NewRecord = Pick<
  Container,
  "id" | "namespace" | "name" | "createdBy" | "definition" | "endpoints"
> & { readonly launches?: number };
export type Update = Partial<Pick<Container, "name" | "definition" | "endpoints" | "ports">>;

/** `pending`: an outcome follows. `joined`: the same, for an earlier request. `unchanged`: there was nothing to do. */
export type Progress = "done" | "pending" | "joined" | "unchanged" | Refusal;

export const STOPPED_WHILE_STARTING = { status: 409, message: "the container was stopped before it started" };

export function createContainer(step: Step, record: NewRecord): Progress {
  const conflict = nameConflict(step, record.namespace, record.name);
  if (conflict !== undefined) return { status: 409, message: conflict };
  if (step.state.containers.count(record.namespace) >= DOCKER_CONTAINERS_MAX) {
    const message = `the limit is ${DOCKER_CONTAINERS_MAX} containers; remove stopped ones with docker container prune`;
    return { status: 409, message };
  }
  const container: Tracked = {
    ...record,
    createdAt: step.wallMs,
    status: "created",
    exitCode: 0,
    error: "",
    isOomKilled: false,
    restartCount: 0,
    ports: [],
    runs: [],
    launches: record.launches ?? 0,
  };
  emit(step, save(step, container, {}), "create");
  return "done";
}

export function updateContainer(step: Step, container: Tracked, update: Update): Progress {
  const { name = container.name } = update;
  const conflict = name === container.name ? undefined : nameConflict(step, container.namespace, name);
  if (conflict !== undefined) return { status: 409, message: `Error when allocating new name: ${conflict}` };
  const endpoints =
    update.endpoints && isActive(container) ? withAddresses(step, container, update.endpoints) : undefined;
  if (endpoints !== undefined && "message" in endpoints) return endpoints;
  const updated = save(step, container, { ...update, ...(endpoints && { endpoints }) });
  if (name !== container.name) emit(step, updated, "rename", { oldName: `/${container.name}` });
  if (updated.goal === "restart" && updated.definition.hostConfig.RestartPolicy.Name === "no")
    cancelGoal(step, updated);
  return "done";
}

function nameConflict({ state }: Step, namespace: string, name: string): string | undefined {
  const other = state.containers.named(namespace, name);
  if (other === undefined) return undefined;
  return (
    `Conflict. The container name "/${name}" is already in use by container "${other.id}". ` +
    "You have to remove (or rename) that container to be able to reuse that name."
  );
}

/** Whether the container runs or is about to. It then holds its published ports. */
export function isActive({ status, goal }: Tracked): boolean {
  return status === "running" || status === "paused" || goal === "start" || goal === "restart";
}

export function startContainer(step: Step, container: Tracked, ports: readonly PublishedPort[]): Progress {
  if (container.status === "paused")
    return { status: 409, message: "cannot start a paused container, try unpause instead" };
  if (container.goal === "start") return "joined";
  if (isActive(container)) return "unchanged";
  if (container.task?.stop !== undefined)
    return { status: 409, message: "the container's previous start is still being canceled" };
  const released = container.endpoints.map(({ address: _, ...endpoint }) => endpoint);
  const endpoints = checkSharedNetwork(step, container) ?? withAddresses(step, container, released);
  if ("message" in endpoints) return rejectStart(step, container, endpoints);
  save(step, container, { ...newStart(), ports, endpoints });
  return "pending";
}

function withAddresses({ state }: Step, { id, namespace }: Tracked, endpoints: readonly Endpoint[]) {
  return assignAddresses(id, endpoints, () => state.containers.list(namespace), isActive);
}

function checkSharedNetwork({ state }: Step, { definition }: Tracked): Refusal | undefined {
  const { networkContainerId: id } = definition;
  if (id === undefined) return undefined;
  const other = state.containers.get(id);
  if (other === undefined) return { status: 404, message: `No such container: ${id}` };
  return isActive(other)
    ? undefined
    : { status: 409, message: `cannot join network of a non running container: ${id}` };
}

/** Records a start that failed before it reached the core, as when a port is taken. */
export function rejectStart(step: Step, container: Tracked, refusal: Refusal): Progress {
  if (container.goal === undefined && container.task === undefined)
    failGoal(step, { ...container, goal: "start" }, { ...refusal, exitCode: START_FAILED_EXIT_CODE });
  return refusal;
}

export function createLayer(step: Step, container: Tracked): Progress {
  if (container.layerAgentId !== undefined) return "unchanged";
  if (container.goal !== undefined) return "joined";
  save(step, container, { goal: "layer" });
  return "pending";
}

export interface StopRequest extends Pick<Stop, "cause" | "signal" | "graceSeconds"> {
  /** Set if the caller sends the signal to the agent itself. The core kills the task after this delay. */
  readonly killDelayMs?: number;
}

export function stopContainer(step: Step, container: Tracked, request: StopRequest): Progress {
  const { task, home } = container;
  if (!isActive(container)) return "unchanged";
  // `docker run --rm` waits for the removal after its start has failed.
  if (isQueuedStart(container) && container.definition.hostConfig.AutoRemove && request.cause !== "restart")
    return cancelQueuedStart(step, container);
  if (task?.phase !== "running") {
    if (container.status === "restarting" && request.cause !== "kill") emit(step, container, "stop");
    return cancelGoal(step, container);
  }
  const { killDelayMs = 0, ...rest } = request;
  const stop = { ...rest, killAt: step.nowMs + killDelayMs };
  const stopping = save(step, container, { task: { ...task, stop, isStoppedByUser: true } });
  emit(step, container, "kill", { signal: String(stop.signal) });
  if (killDelayMs === 0 && home !== undefined)
    call(step, {
      kind: "kill",
      reason: { cause: "user" },
      taskId: task.id,
      agentId: home.agentId,
      graceSeconds: stop.graceSeconds,
      ...restartOnKill(step, stopping),
    });
  return task.isUnreachable ? deferredStop(container) : "pending";
}

/** A launch in progress is killed. The goal is given up when its task has ended. */
function cancelGoal(step: Step, container: Tracked): Progress {
  const { id, task, home } = container;
  if (task === undefined || task.phase === "layer-only" || home === undefined) {
    save(step, container, abandonGoal(container));
    step.outcomes.push([id, { kind: "failed", ...STOPPED_WHILE_STARTING }]);
    return "done";
  }
  const stop = { cause: "kill", signal: SIGKILL, killAt: step.nowMs, graceSeconds: 0 } as const;
  save(step, container, { task: { ...task, stop, isStoppedByUser: true } });
  call(step, {
    kind: "kill",
    taskId: task.id,
    agentId: home.agentId,
    graceSeconds: 0,
    reason: { cause: "user" },
  });
  return task.isUnreachable ? deferredStop(container) : "pending";
}

function deferredStop(container: Tracked): Refusal {
  const { status, message } = unreachableRefusal(container);
  return { status, message: `${message}; the container will be stopped when the agent returns` };
}

export function unreachableRefusal({ home }: Tracked): Refusal {
  return { status: 500, message: `the container's agent ${homeName(home)} is unreachable` };
}

/** Records a signal that goes directly to the agent. As in Docker, a stop signal suspends the restart policy. */
export function recordSignal(
  step: Step,
  container: Tracked,
  signal: number,
  isStopSignal: boolean,
): Progress {
  const { task } = container;
  if (task?.phase !== "running") return "unchanged";
  if (isStopSignal) save(step, container, { task: { ...task, isStoppedByUser: true } });
  emit(step, container, "kill", { signal: String(signal) });
  return "done";
}

/** Records that the agent has paused or resumed the task. */
export function recordPause(step: Step, container: Tracked, taskId: string, isPaused: boolean): Progress {
  const status = isPaused ? "paused" : "running";
  if (container.task?.id !== taskId || container.status === status) return "unchanged";
  emit(step, save(step, container, { status }), isPaused ? "pause" : "unpause");
  return "done";
}

export function recordHealth(step: Step, container: Tracked, taskId: string, health: Health): Progress {
  if (container.task?.id !== taskId) return "unchanged";
  if (container.health?.status === health.status) track(step, changed(container, { health }));
  else save(step, container, { health });
  return "done";
}

export function remove(step: Step, container: Tracked, isForced: boolean): Progress {
  const { name, status } = container;
  if (isActive(container) && !isForced) {
    const state = status === "restarting" ? status : "running";
    const cause =
      status === "paused"
        ? "container is paused and must be unpaused first"
        : `container is ${state}: stop the container before removing or force remove`;
    return { status: 409, message: `cannot remove container "/${name}": ${cause}` };
  }
  if (container.task?.phase === "running")
    emit(step, container, "die", { exitCode: String(KILLED_EXIT_CODE) });
  removeContainer(step, container);
  return "done";
}

/** Responds to `overdue` if the container only waits for resources. */
export function markQueued(step: Step, container: Tracked, reason: string | undefined): Progress {
  const wait = step.state.waiting.get(container.id);
  if (wait === undefined) return "unchanged";
  wait.isQueued = true;
  const error = reason === undefined ? container.error || "waiting for resources" : `waiting: ${reason}`;
  if (container.goal === "start" && error !== container.error) save(step, container, { error });
  return "done";
}

/** Whether a start waits for an offer, or to be repeated at a limit of its namespace. */
export function isQueuedStart({ goal, task }: Tracked): boolean {
  return goal === "start" && task === undefined;
}

/** Cancels a start that waits for resources, because its client has given up. */
export function cancelQueuedStart(step: Step, container: Tracked): Progress {
  const isQueued = isQueuedStart(container);
  if (isQueued) failGoal(step, container, { ...STOPPED_WHILE_STARTING, exitCode: START_FAILED_EXIT_CODE });
  return isQueued ? "done" : "unchanged";
}

/** Responds to `overdue`: a user's request fails, and a restart keeps waiting and shows the reason. */
export function explainWait(step: Step, container: Tracked, message: string): Progress {
  if (!step.state.waiting.has(container.id)) return "unchanged";
  if (container.goal !== "restart")
    failGoal(step, container, { status: 500, message, exitCode: START_FAILED_EXIT_CODE });
  else if (container.error !== message) save(step, container, { error: message });
  return "done";
}
