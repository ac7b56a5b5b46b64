// Ties each pod on a node to a task: the task ends when the pod has ended, a kill evicts the pod, and a pod without a task
// is deleted. A task's terminal status frees its resources, so it is sent only after the pod's processes have exited.
// A pod gets the condition `DisruptionTarget` before it is deleted, so that a Job can ignore its failure.

import type { KillCause } from "../../../kernel/declarations/kill-cause.ts";
import { type Deferred, deferred } from "../../../kernel/deferred.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import type { PlatformClock, PlatformTimer } from "../../sdk/index.ts";
import { type DisruptionCause, isDisrupted } from "../client/disruption.ts";
import type { Pod } from "../client/types.ts";
import { hasEnded, isDaemon } from "../core/lookups.ts";
import { BIND_TIMEOUT_MS, KUBELET_REPORT_MS, POD_GRACE_MS_DEFAULT, POD_RETRY_MS } from "./limits.ts";

export interface PodId {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

/** Methods reject if no API server responds. */
export interface PodApi {
  /** Whether the pod exists and is bound to this node. */
  isBound(pod: PodId): Promise<boolean>;
  /** Also rejects if a disruption budget refuses. */
  evict(pod: PodId, graceSeconds: number): Promise<void>;
  delete(pod: PodId, graceSeconds: number): Promise<void>;
  /** Sets the condition `DisruptionTarget`. */
  markDisrupted(pod: PodId, cause: DisruptionCause): Promise<void>;
  recordEvent(pod: PodId, reason: string, message: string): Promise<void>;
}

export interface Outcome {
  readonly state: "TASK_FINISHED" | "TASK_FAILED" | "TASK_KILLED";
  readonly message: string;
  /** Omitted after a KILL, whose cause the master knows. */
  readonly killCause?: KillCause;
  readonly exitCode?: number;
}

export interface PodTaskPorts {
  readonly api: PodApi;
  readonly clock: PlatformClock;
  readonly logger: Logger;
  /** Kills the pod's processes without the kubelet, which cannot restart them. Resolves when they have exited. */
  killProcesses(uid: string): Promise<void>;
  wasKilledBelowLimit?(uid: string): boolean;
  report(taskId: string, outcome: Outcome): void;
}

interface Kill {
  /** Until then, a disruption budget can refuse the eviction. */
  readonly deleteAtMs: number;
  readonly deadlineMs: number;
  readonly cause: DisruptionCause;
}

const NO_TASK: DisruptionCause = {
  reason: "NoTask",
  message: "The pod was deleted because it has no Tepui task on its node",
};

const TIME_LIMIT: DisruptionCause = {
  reason: "TimeLimit",
  message:
    "The pod has exceeded the default time limit of its Tepui namespace; set its activeDeadlineSeconds",
};

interface PodTask {
  readonly id: string;
  readonly pod: PodId;
  readonly launchedAtMs: number;
  /** From the task's kill policy. */
  readonly graceMs: number | undefined;
  readonly timeLimitMs: number;
  readonly ended: Deferred<void>;
  /** The pod as last seen on this node. */
  seen?: Pod;
  kill?: Kill;
  isEnding?: true;
}

export class PodTasks {
  readonly #ports: PodTaskPorts;
  readonly #tasks = new Map<string, PodTask>();
  /** The pods that are bound to the node, by UID. */
  readonly #pods = new Map<string, Pod>();
  /** The keys of the requests in flight. */
  readonly #busy = new Set<string>();
  /** Counts the tasks of each pod, by UID. A pod has two while a failed binding is repeated. */
  readonly #taskCounts = new Map<string, number>();
  #timer: PlatformTimer | undefined;

  constructor(ports: PodTaskPorts) {
    this.#ports = ports;
    this.#scheduleRetry();
  }

  /** The pods that are bound to the node, as last seen. */
  get pods(): readonly Pod[] {
    return [...this.#pods.values()];
  }

  launch(id: string, pod: PodId, graceMs?: number, timeLimitMs: number = Number.POSITIVE_INFINITY): void {
    const launchedAtMs = this.#ports.clock.monotonicMs();
    const task: PodTask = { id, pod, launchedAtMs, graceMs, timeLimitMs, ended: deferred() };
    this.#tasks.set(id, task);
    this.#count(pod.uid, 1);
    this.#advance(task);
  }

  /** A repeated kill can only shorten the grace period, and keeps the first cause. */
  kill(id: string, graceMs?: number, cause = taskKilled(id)): void {
    const task = this.#tasks.get(id);
    if (task === undefined) return;
    const kill = planKill(task, graceMs, task.kill?.cause ?? cause, this.#ports.clock.monotonicMs());
    if (task.kill === undefined && task.seen !== undefined)
      this.#recordEvent(task.pod, "TaskKilled", cause.message);
    if (task.kill === undefined || kill.deadlineMs < task.kill.deadlineMs) task.kill = kill;
    this.#advance(task);
  }

  /** Resolves when all tasks have ended. DaemonSets' pods go last, because others may need them to stop. */
  async killAll(graceMs?: number): Promise<void> {
    const { clock } = this.#ports;
    const startMs = clock.monotonicMs();
    const all = [...this.#tasks.values()];
    for (const tasks of [all.filter((task) => !isOfDaemonSet(task)), all.filter(isOfDaemonSet)]) {
      const remainingMs = graceMs && Math.max(0, graceMs - (clock.monotonicMs() - startMs));
      for (const task of tasks) this.kill(task.id, remainingMs, nodeStopped(task.id));
      await Promise.all(tasks.map((task) => task.ended.promise));
    }
  }

  podChanged(pod: Pod): void {
    this.#pods.set(pod.metadata.uid, pod);
    for (const task of this.#tasksOf(pod)) this.#advance(task);
    this.#removeIfOrphan(pod);
  }

  podDeleted(pod: Pod): void {
    this.#pods.delete(pod.metadata.uid);
    for (const task of this.#tasksOf(pod)) {
      task.seen = pod;
      this.#advance(task);
    }
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #scheduleRetry(): void {
    this.#timer = this.#ports.clock.after(POD_RETRY_MS, () => {
      for (const task of this.#tasks.values()) this.#advance(task);
      for (const pod of this.#pods.values()) this.#removeIfOrphan(pod);
      this.#scheduleRetry();
    });
  }

  #tasksOf({ metadata }: Pod): readonly PodTask[] {
    return [...this.#tasks.values()].filter((task) => task.pod.uid === metadata.uid);
  }

  #count(uid: string, change: number): number {
    const count = (this.#taskCounts.get(uid) ?? 0) + change;
    if (count === 0) this.#taskCounts.delete(uid);
    else this.#taskCounts.set(uid, count);
    return count;
  }

  #advance(task: PodTask): void {
    if (task.isEnding) return;
    const pod = this.#pods.get(task.pod.uid);
    if (pod !== undefined) task.seen = pod;
    const outcome = outcomeOf(task, pod !== undefined);
    if (outcome !== undefined) this.#end(task, outcome);
    else if (task.kill !== undefined) this.#advanceKill(task, task.kill);
    else if (isOverLimit(task, this.#ports.clock.monotonicMs())) this.kill(task.id, undefined, TIME_LIMIT);
    else if (pod === undefined && this.#ports.clock.monotonicMs() >= task.launchedAtMs + BIND_TIMEOUT_MS)
      this.#endIfUnbound(task, { state: "TASK_FAILED", message: "The pod was not bound to the node" });
  }

  #advanceKill(task: PodTask, { deleteAtMs, deadlineMs, cause }: Kill): void {
    const { api, clock } = this.#ports;
    const nowMs = clock.monotonicMs();
    const graceSeconds = Math.max(1, Math.floor(Math.min(podGraceMs(task), deadlineMs - nowMs) / 1000));
    if (this.#taskCounts.get(task.pod.uid) !== 1) this.#end(task, killed("The pod has another task"));
    else if (nowMs >= deadlineMs + KUBELET_REPORT_MS)
      this.#end(task, killed("The pod was killed at the end of its grace period"));
    else if (task.seen === undefined) this.#endIfUnbound(task, killed("Killed before the pod was bound"));
    else if (task.seen.metadata.deletionTimestamp !== undefined) return;
    else if (nowMs >= deleteAtMs)
      this.#request(`delete ${task.id}`, async () => {
        await api.markDisrupted(task.pod, cause);
        await api.delete(task.pod, graceSeconds);
      });
    // An eviction sets the condition itself, and the kubelet would undo a later change. The pod's event has the cause.
    else this.#request(`evict ${task.id}`, () => api.evict(task.pod, graceSeconds));
  }

  /** The watch may lag behind a binding, so only the API server can confirm that there is none. */
  #endIfUnbound(task: PodTask, outcome: Outcome): void {
    this.#request(`get ${task.id}`, async () => {
      if (!(await this.#ports.api.isBound(task.pod)) && task.seen === undefined) this.#end(task, outcome);
    });
  }

  #end(task: PodTask, outcome: Outcome): void {
    if (task.isEnding) return;
    task.isEnding = true;
    const isLast = this.#count(task.pod.uid, -1) === 0;
    const exited = isLast ? this.#ports.killProcesses(task.pod.uid) : Promise.resolve();
    void exited
      .catch((error) => this.#warn(`kill ${task.id}`, error))
      .then(() => {
        this.#tasks.delete(task.id);
        const killCause = killCauseOf(task, outcome);
        const exitCode = exitCodeOf(task.seen?.status);
        const isBelowLimit = killCause === "out-of-memory" && this.#ports.wasKilledBelowLimit?.(task.pod.uid);
        this.#ports.report(task.id, {
          ...outcome,
          ...(isBelowLimit && { message: `${outcome.message}: its node or the machine ran out of memory` }),
          ...(killCause && { killCause }),
          ...(exitCode !== undefined && { exitCode }),
        });
        task.ended.resolve();
      });
    const pod = this.#pods.get(task.pod.uid);
    if (pod !== undefined) this.#removeIfOrphan(pod);
  }

  /** The scheduler binds a pod only after its task is running, so no task is on its way. */
  #removeIfOrphan(pod: Pod): void {
    const { uid, deletionGracePeriodSeconds } = pod.metadata;
    if (this.#taskCounts.has(uid) || hasEnded(pod)) return;
    this.#request(`remove ${uid}`, async () => {
      // A finalizer can keep a deleted pod.
      const isDeleted = deletionGracePeriodSeconds === 0;
      try {
        // First, because the kubelet reports the pod as failed as soon as its processes have exited.
        if (!isDeleted && !isDisrupted(pod)) await this.#ports.api.markDisrupted(pod.metadata, NO_TASK);
      } finally {
        await this.#ports.killProcesses(uid);
      }
      if (isDeleted) return;
      await this.#ports.api.delete(pod.metadata, 0);
      this.#recordEvent(pod.metadata, NO_TASK.reason, NO_TASK.message);
    });
  }

  #recordEvent(pod: PodId, reason: string, message: string): void {
    this.#request(`event ${pod.uid}`, () => this.#ports.api.recordEvent(pod, reason, message));
  }

  /** Skips the request if the same one is in flight. The retry timer repeats it while it is needed. */
  #request(key: string, send: () => Promise<void>): void {
    if (this.#busy.has(key)) return;
    this.#busy.add(key);
    void send()
      .catch((error) => this.#warn(key, error))
      .finally(() => this.#busy.delete(key));
  }

  #warn(request: string, error: unknown): void {
    this.#ports.logger.warn("pod request failed", { request, reason: errorMessage(error) });
  }
}

/** The kubelet enforces a limit that the pod has set itself. */
function isOverLimit({ seen, launchedAtMs, timeLimitMs }: PodTask, nowMs: number): boolean {
  const ownMs = (seen?.spec.activeDeadlineSeconds ?? Number.POSITIVE_INFINITY) * 1000;
  return seen !== undefined && timeLimitMs < ownMs && nowMs >= launchedAtMs + timeLimitMs;
}

/** A disruption budget gets the time that the pod does not need to stop, and at least half. */
function planKill(
  task: PodTask,
  requestedMs: number | undefined,
  cause: DisruptionCause,
  nowMs: number,
): Kill {
  const graceMs = requestedMs ?? task.graceMs ?? podGraceMs(task);
  return {
    deleteAtMs: nowMs + Math.max(graceMs - podGraceMs(task), graceMs / 2),
    deadlineMs: nowMs + graceMs,
    cause,
  };
}

/** A KILL event has no reason, but the masters record it. */
function taskKilled(id: string): DisruptionCause {
  return { reason: "TaskKilled", message: `Tepui is killing the pod's task; see tepui why ${id}` };
}

function nodeStopped(id: string): DisruptionCause {
  return { reason: "NodeStopped", message: `Tepui is stopping the pod's node; see tepui why ${id}` };
}

function podGraceMs({ seen }: PodTask): number {
  const seconds = seen?.spec.terminationGracePeriodSeconds;
  return seconds === undefined ? POD_GRACE_MS_DEFAULT : seconds * 1000;
}

function isOfDaemonSet({ seen }: PodTask): boolean {
  return seen !== undefined && isDaemon(seen);
}

/** Undefined while the pod runs or is not bound yet. */
function outcomeOf({ seen, kill }: PodTask, exists: boolean): Outcome | undefined {
  if (seen === undefined || (exists && !hasEnded(seen))) return undefined;
  const isDeleted = !hasEnded(seen) || seen.metadata.deletionTimestamp !== undefined;
  if (isDeleted) return killed(kill === undefined ? "The pod was deleted" : "The pod was evicted");
  if (seen.status?.phase === "Succeeded") return { state: "TASK_FINISHED", message: "The pod succeeded" };
  return { state: "TASK_FAILED", message: describeFailure(seen) };
}

function killCauseOf({ kill, seen }: PodTask, { state }: Outcome): KillCause | undefined {
  if (state === "TASK_KILLED" && kill === undefined) return "pod-deleted";
  if (state === "TASK_KILLED" && kill?.cause.reason === "TimeLimit") return "time-limit";
  if (state === "TASK_KILLED") return kill?.cause.reason === "NodeStopped" ? "executor-stopped" : undefined;
  if (state !== "TASK_FAILED") return undefined;
  if (seen?.status?.reason === "DeadlineExceeded") return "time-limit";
  const isOutOfMemory = containersOf(seen?.status).some(
    (each) => each.state?.terminated?.reason === "OOMKilled",
  );
  return isOutOfMemory ? "out-of-memory" : undefined;
}

/** That of the first failed container. Init containers come last, because the kubelet kills the sidecars among them. */
function exitCodeOf(status: Pod["status"]): number | undefined {
  if (status?.phase === "Succeeded") return 0;
  const codes = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])].map(
    ({ state }) => state?.terminated?.exitCode,
  );
  return codes.find(Boolean) ?? (codes.includes(undefined) ? undefined : codes[0]);
}

function containersOf(status: Pod["status"]) {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function describeFailure({ status = {} }: Pod): string {
  const exits = containersOf(status).flatMap(({ name, state }) => {
    const { exitCode = 0, reason = "Error" } = state?.terminated ?? {};
    return exitCode === 0 ? [] : [`container ${name} exited with status ${exitCode} (${reason})`];
  });
  return ["The pod failed", status.reason, status.message ?? exits.join(", ")].filter(Boolean).join(": ");
}

function killed(message: string): Outcome {
  return { state: "TASK_KILLED", message };
}
