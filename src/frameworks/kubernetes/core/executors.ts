// What control plane replicas and nodes have in common: launch, storage, status updates, backoff and stop.
import { CLUSTER_NETWORK } from "../../../contract/cluster-network.ts";
import type { TaskStatus } from "../../../contract/types.ts";
import { hasGpus } from "../../../placement/gpu-reserve.ts";
import { isOnClusterNetwork } from "../../../placement/networks.ts";
import type { ExecutorKind } from "../protocol.ts";
import {
  backoffMs,
  EVICTION_SECONDS,
  LAUNCH_BACKOFF_MS_MAX,
  LAUNCH_BACKOFF_MS_MIN,
  NODE_CLEANUP_TIMEOUT_MS,
  NODE_UNREACHABLE_MS,
  REPEAT_MS,
} from "./limits.ts";
import {
  executorsOf,
  failureKey,
  heldOffers,
  isActive,
  isMaintenanceNear,
  requestOffers,
} from "./lookups.ts";
import type { AgentOffers, Executor, ExecutorRecord, State, Step } from "./model.ts";
import { forgetPodTask, isTerminal } from "./pod-tasks.ts";
import { cpusOf, take } from "./resources.ts";
import { nodeLabelsOf } from "./selectors.ts";
import { EXECUTOR_OWN_SIZE, EXECUTOR_SIZES, executorInfoOf, executorTaskOf, newId } from "./task-info.ts";

export const EXECUTOR_KEY_PREFIX = "executor/";

export function addExecutor(state: State, record: ExecutorRecord, now: number): Executor {
  const observed = { isConfirmed: false, isRunning: false, isHealthy: false };
  const executor = { record, knownSince: now, repeatAt: now + REPEAT_MS, ...observed };
  state.executors.set(record.id, executor);
  state.reconciler.expect({ taskId: record.id, agentId: record.agentId }, now);
  return executor;
}

/** The offers on which an executor of this kind can start. Agents without failures, without GPUs and with free CPUs come first. */
export function offersForExecutor(
  step: Step,
  kind: ExecutorKind,
  candidates = heldOffers(step.state),
): readonly AgentOffers[] {
  const failureOn = ({ place }: AgentOffers) => step.state.failures.get(failureKey(kind, place.agentId));
  const failuresOn = (offers: AgentOffers) => failureOn(offers)?.count ?? 0;
  const gpusOn = ({ place }: AgentOffers) => Number(hasGpus(place));
  return candidates
    .filter(({ place }) => isOnClusterNetwork(CLUSTER_NETWORK, place.attributes))
    .filter((offers) => step.now >= (failureOn(offers)?.retryAt ?? step.now))
    .filter(({ place, free }) => !isMaintenanceNear(step, place.agentId) && take(free, EXECUTOR_SIZES[kind]))
    .sort(
      (a, b) => failuresOn(a) - failuresOn(b) || gpusOn(a) - gpusOn(b) || cpusOf(b.free) - cpusOf(a.free),
    );
}

/** Undefined if the executor does not fit. */
export function launchExecutor(step: Step, kind: ExecutorKind, offers: AgentOffers): Executor | undefined {
  const { state, ports } = step;
  const taken = take(offers.free, EXECUTOR_SIZES[kind], ports.random.uint32() / 2 ** 32);
  const own = taken && take(taken.resources, EXECUTOR_OWN_SIZE);
  if (taken === undefined || own === undefined) return undefined;
  const { agentId, host, address = host } = offers.place;
  const id = newId(kind, ports.random);
  const [apiPort] = taken.ports;
  const record: ExecutorRecord = {
    id,
    kind,
    agentId,
    hostname: host,
    generation: state.spec.generation,
    goal: "running",
    ...(apiPort === undefined
      ? {}
      : { apiServer: `${address.includes(":") ? `[${address}]` : address}:${apiPort}` }),
    labels: kind === "node" ? nodeLabelsOf(offers.place) : {},
    info: executorInfoOf(id, kind, state.spec, own.resources),
  };
  offers.free = taken.remaining;
  offers.launches.push(executorTaskOf(state.spec, record, own.remaining));
  step.entries.push([EXECUTOR_KEY_PREFIX + id, JSON.stringify(record)]);
  return addExecutor(state, record, step.now);
}

/** A node's executor first evicts its pods. */
export function stopExecutor(step: Step, executor: Executor): void {
  if (executor.record.goal !== "stopping") setGoal(step, executor, "stopping");
  executor.repeatAt = step.now + REPEAT_MS;
  const { id: taskId, agentId, kind } = executor.record;
  step.calls.push({
    kind: "kill",
    taskId,
    agentId,
    ...(kind === "node" ? { graceSeconds: EVICTION_SECONDS } : {}),
  });
}

export function onExecutorStatus(step: Step, executor: Executor, status: TaskStatus): void {
  const { record } = executor;
  if (isTerminal(status)) {
    const hasFailed = status.state === "TASK_FAILED" || status.state === "TASK_ERROR";
    if (hasFailed && record.goal !== "stopping") recordFailure(step, record, status.message ?? status.state);
    forgetExecutor(step, executor);
    return;
  }
  executor.isConfirmed = true;
  executor.unreachableSince =
    status.state === "TASK_UNREACHABLE" ? (executor.unreachableSince ?? step.now) : undefined;
  executor.isRunning ||= status.state === "TASK_RUNNING";
  if (status.healthy === true && !executor.isHealthy) clearFailures(step.state, record);
  executor.isHealthy = status.healthy ?? executor.isHealthy;
  if (status.reason !== "REASON_RECONCILIATION") executor.message = status.message;

  const isLeaving = status.reason === "REASON_AGENT_DRAINING" || status.state === "TASK_KILLING";
  if (isLeaving && record.goal === "running") setGoal(step, executor, "leaving");
}

export function onExecutorTerminated({ state }: Step, agentId: string, executorId: string): void {
  const executor = state.executors.get(executorId);
  if (executor !== undefined) executor.hasTerminated = true;
  if (state.terminating.get(agentId)?.executorId !== executorId) return;
  state.terminating.delete(agentId);
  requestOffers(state);
}

export function superviseExecutors(step: Step): void {
  const { state, now } = step;
  for (const [agentId, { until }] of state.terminating) if (now >= until) state.terminating.delete(agentId);
  for (const executor of state.executors.values()) {
    const { record } = executor;
    if (isGivenUp(step, executor)) forgetExecutor(step, executor);
    else if (record.goal === "running" && isMaintenanceNear(step, record.agentId))
      setGoal(step, executor, "leaving");
    else if (record.goal === "stopping" && now >= executor.repeatAt) stopExecutor(step, executor);
  }
  releaseVacatedAgents(step);
}

/** An unreachable replica is kept until its replacement is healthy, because it may return sooner. */
function isGivenUp({ state, now }: Step, { record, isConfirmed, unreachableSince = now }: Executor): boolean {
  if (now < unreachableSince + NODE_UNREACHABLE_MS) return false;
  // The agent may have returned while the framework was disconnected.
  if (!state.isSubscribed || !isConfirmed) return false;
  if (record.kind === "node" || record.goal === "stopping") return true;
  const healthy = executorsOf(state, "control-plane").filter((each) => isActive(each) && each.isHealthy);
  return healthy.length >= state.spec.replicas;
}

export function recordFailure(
  { state, now }: Step,
  { kind, agentId, hostname }: ExecutorRecord,
  message: string,
): void {
  const count = state.failures.get(failureKey(kind, agentId))?.count ?? 0;
  const retryAt = now + backoffMs(count, LAUNCH_BACKOFF_MS_MIN, LAUNCH_BACKOFF_MS_MAX);
  state.failures.set(failureKey(kind, agentId), { kind, hostname, message, count: count + 1, retryAt });
}

/** Other agents keep their backoff, but their failures are no longer reported. */
export function clearFailures(state: State, { kind, agentId }: ExecutorRecord): void {
  state.failures.delete(failureKey(kind, agentId));
  for (const failure of state.failures.values()) if (failure.kind === kind) failure.isSuperseded = true;
}

function releaseVacatedAgents({ state, calls }: Step): void {
  for (const [agentId, { inverseOfferIds }] of state.maintenance) {
    if (inverseOfferIds.length === 0) continue;
    if ([...state.executors.values()].some(({ record }) => record.agentId === agentId)) continue;
    calls.push({ kind: "accept-inverse-offers", offerIds: inverseOfferIds.splice(0) });
  }
}

function setGoal(step: Step, executor: Executor, goal: ExecutorRecord["goal"]): void {
  executor.record = { ...executor.record, goal };
  step.entries.push([EXECUTOR_KEY_PREFIX + executor.record.id, JSON.stringify(executor.record)]);
}

function forgetExecutor(
  { state, now, entries, calls }: Step,
  { record, hasTerminated, isConfirmed }: Executor,
): void {
  const { id: executorId, agentId, kind } = record;
  state.executors.delete(executorId);
  state.reconciler.confirm(executorId);
  requestOffers(state);
  entries.push([EXECUTOR_KEY_PREFIX + executorId, undefined]);
  if (!hasTerminated) calls.push({ kind: "shutdown", executorId, agentId });
  if (kind !== "node") {
    state.replicaEndedAt = now;
    return;
  }
  state.nodeEndedAt = now;
  if (isConfirmed && !hasTerminated)
    state.terminating.set(agentId, { executorId, until: now + NODE_CLEANUP_TIMEOUT_MS });
  for (const task of state.podTasks.values())
    if (task.agentId === agentId) forgetPodTask(state, task, "its node has stopped");
}
