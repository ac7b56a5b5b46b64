// The container lifecycle (launching, running, terminated), including recovery after an agent restart. Each transition
// is checkpointed before its effects are performed. Behavior specific to a kind is in container-kinds/.
import type { ContainerId } from "../kernel/ids.ts";
import { answerWaits } from "./callers.ts";
import {
  type Core,
  childrenIn,
  dropStream,
  forgetContainerIfDone,
  perform,
  saveContainer,
  tasksIn,
} from "./core.ts";
import { askToEnd, end } from "./ending.ts";
import { launchWithFiles } from "./fetcher/files-first.ts";
import { rulesOf } from "./kinds/kinds.ts";
import type { ContainerEnd } from "./kinds/rules.ts";
import { hasBooted, isMoved } from "./place.ts";
import { type ContainerRecord, executorKey, kindOf } from "./records.ts";
import type { ContainerExit, RuntimeFailureCode } from "./runtime.ts";
import { releaseVolumes } from "./volumes.ts";

export function started(core: Core, id: ContainerId, pid: number): void {
  const container = core.containers.get(id);
  if (container === undefined || container.phase !== "launching") return;
  container.phase = "running";
  container.pid = pid;
  saveContainer(core, container);
  rulesOf(container).running(core, container);
  const exit = core.earlyExits.get(id);
  core.earlyExits.delete(id);
  if (container.ending !== null) askToEnd(core, container);
  if (exit !== undefined) exited(core, { id, ...exit });
}

/** Called when the deadline `complete:<id>` expires. */
export function completionTimeReached(core: Core, container: ContainerRecord): void {
  end(core, container, "completion-time", container.graceMs);
}

export function diskExceeded(core: Core, id: ContainerId): void {
  const container = core.containers.get(id);
  if (container !== undefined) end(core, container, "disk-limit", 0);
}

/** Called when the deadline `register:<id>` expires. */
export function subscriptionTimedOut(core: Core, container: ContainerRecord): void {
  const cause = container.subscribed ? "reregistration-timeout" : "registration-timeout";
  end(core, container, cause, 0);
}

/** Continues the launch after the container's URIs have been fetched. */
export function fetched(core: Core, id: ContainerId): void {
  const container = core.containers.get(id);
  if (container === undefined || container.phase !== "launching") return;
  delete container.uris;
  saveContainer(core, container);
  if (container.ending === null) launchWithFiles(core, container);
  else launchCancelled(core, id);
}

/** Uses Mesos' message, followed by the cause. */
export function fetchFailed(core: Core, id: ContainerId, message: string): void {
  notLaunched(
    core,
    id,
    `Failed to launch container: Failed to fetch all URIs for container '${id}': ${message}`,
  );
}

export function launchFailed(core: Core, id: ContainerId, code: RuntimeFailureCode, message: string): void {
  notLaunched(core, id, `Failed to launch container (${code}): ${message}`, code);
}

function notLaunched(core: Core, id: ContainerId, message: string, code?: RuntimeFailureCode): void {
  const container = core.containers.get(id);
  if (container === undefined || container.phase !== "launching") return;
  settle(
    core,
    container,
    container.ending === null
      ? { how: "not-launched", message, ...(code === undefined ? {} : { code }) }
      : { how: "cancelled" },
  );
}

export function launchCancelled(core: Core, id: ContainerId): void {
  const container = core.containers.get(id);
  if (container?.phase === "launching") settle(core, container, { how: "cancelled" });
}

export function exited(core: Core, exit: ContainerExit): void {
  const container = core.containers.get(exit.id);
  if (container === undefined) {
    perform(core, { do: "remove-container", id: exit.id, hasNetwork: true });
    return;
  }
  if (container.phase === "launching") core.earlyExits.set(exit.id, exit);
  else if (container.phase === "running") settle(core, container, endOf(container, exit));
}

/** An unobserved exit is reported as unknown, unless a termination or an OOM kill explains it. */
function endOf({ ending }: ContainerRecord, exit: ContainerExit): ContainerEnd {
  const isUnknown = exit.isUnseen === true && ending === null && !exit.outOfMemory;
  return isUnknown ? { how: "vanished" } : { how: "exited", exit };
}

/**
 * Records the container as terminated, notifies its tasks and waiting clients, terminates its nested containers and
 * cleans up.
 */
function settle(core: Core, container: ContainerRecord, how: ContainerEnd): void {
  const id = container.containerId;
  container.phase = "ended";
  saveContainer(core, container);
  for (const name of ["kill", "complete", "register", "health", "check"])
    core.deadlines.clear(`${name}:${id}`);
  core.waiting.delete(id);
  releaseVolumes(core, container.volumes);
  core.earlyExits.delete(id);
  const streamId = dropStream(core, id);
  if (streamId !== null) perform(core, { do: "executor-close", streamId });
  dropExecutorIndex(core, container);
  rulesOf(container).ended(core, container, how);
  answerWaits(core, container, how.how === "exited" ? how.exit.waitStatus : null);
  remove(core, container);
  const parent = container.parent === undefined ? undefined : core.containers.get(container.parent);
  if (parent?.phase === "ended") delete container.exit;
  endChildren(core, container, how);
  leavePod(core, container);
  forgetContainerIfDone(core, id);
}

/** Removes the container from the runtime, and its network if it owns one. */
function remove(core: Core, { containerId: id, spec }: ContainerRecord): void {
  const hasNetwork = spec.network !== undefined && spec.network.owner === undefined;
  perform(core, { do: "remove-container", id, hasNetwork });
}

/** Cancels or kills the nested containers, and discards their exit statuses, which can no longer be requested. */
function endChildren(core: Core, { containerId }: ContainerRecord, how: ContainerEnd): void {
  for (const child of childrenIn(core, containerId)) {
    if (child.phase === "launching" && how.how !== "exited") settle(core, child, how);
    else end(core, child, "parent-gone", 0);
    if (child.phase !== "ended") continue;
    delete child.exit;
    forgetContainerIfDone(core, child.containerId);
  }
}

/** A task that did not finish successfully kills its task group. The pod terminates with its last container. */
function leavePod(core: Core, container: ContainerRecord): void {
  const pod = container.parent === undefined ? undefined : core.containers.get(container.parent);
  if (pod === undefined || kindOf(pod) !== "pod" || pod.phase !== "running") return;
  const live = childrenIn(core, pod.containerId).filter(({ phase }) => phase !== "ended");
  const hasFinished = tasksIn(core, container.containerId).every(({ state }) => state === "TASK_FINISHED");
  if (container.group !== undefined && !hasFinished) {
    for (const other of live) {
      if (other.group === container.group) end(core, other, "group-failed", other.graceMs);
    }
  }
  if (live.length > 0) return;
  settle(core, pod, { how: "exited", exit: { id: pod.containerId, waitStatus: 0, outOfMemory: false } });
}

function dropExecutorIndex(core: Core, container: ContainerRecord): void {
  const key = executorKey(container.frameworkId, container.executorId);
  if (core.executors.get(key) === container.containerId) core.executors.delete(key);
}

/**
 * Called for each container after an agent restart.
 * @param pid null if the runtime does not know the container
 */
export function recovered(core: Core, id: ContainerId, pid: number | null): void {
  const container = core.containers.get(id);
  if (container === undefined) return;
  if (container.phase === "ended") remove(core, container);
  else if (pid === null) lost(core, container);
  else if (container.phase === "launching") started(core, id, pid);
  else resume(core, container, pid);
}

/**
 * Handles a container that the runtime does not know. If it certainly never started, it is launched now, invisibly to
 * the framework. If it was running, its exit was missed.
 */
function lost(core: Core, container: ContainerRecord): void {
  const { ending, phase } = container;
  if (kindOf(container) === "pod") {
    if (phase === "running") resume(core, container, 0);
    else launchWithFiles(core, container);
  } else if (waitsForPod(core, container)) return;
  else if (ending?.duringLaunch) settle(core, container, { how: "cancelled" });
  else if (phase === "running") settle(core, container, { how: "vanished" });
  else if (isSurelyNotBegun(core, container)) launchWithFiles(core, container);
  else settle(core, container, { how: "dropped" });
}

/**
 * The runtime records a container before starting it, so no record means that it never started. This does not hold
 * after a reboot, because the record may not have reached the disk. A session is never relaunched, because its client
 * is gone.
 */
function isSurelyNotBegun(core: Core, container: ContainerRecord): boolean {
  if (isMoved(core) || container.spec.inside !== undefined) return false;
  return container.uris !== undefined || !hasBooted(core);
}

/** A container in a pod that is still launching is launched when the pod is running. */
function waitsForPod(core: Core, { parent }: ContainerRecord): boolean {
  const pod = parent === undefined ? undefined : core.containers.get(parent);
  return pod !== undefined && kindOf(pod) === "pod" && pod.phase === "launching";
}

function resume(core: Core, container: ContainerRecord, pid: number): void {
  container.pid = pid;
  rulesOf(container).resumed(core, container);
  // A debug container's streams were lost with the previous agent process.
  if (kindOf(container) === "debug") end(core, container, "parent-gone", 0);
  askToEnd(core, container);
}
