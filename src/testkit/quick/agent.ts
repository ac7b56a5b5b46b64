// An agent of the quick cluster. Its tasks are timers, and only their terminal updates need an acknowledgement.

import { decodeStored } from "../../contract/codec/encoded.ts";
import { DRAIN_CANCELED, handoverMsOf } from "../../contract/handover.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { TaskStatus } from "../../contract/types.ts";
import { withEnd } from "../../kernel/declarations/launch-failure.ts";
import type { AgentId, ExecutorId, FrameworkId } from "../../kernel/ids.ts";
import type { Timer } from "../../kernel/ports.ts";
import { usesRevocable } from "../../placement/resources/revocable.ts";
import type { Decision } from "../../state/decide.ts";
import type { AgentMessage } from "../../state/effects.ts";
import { isConnected } from "../../state/lookups.ts";
import type { AgentSpec, DrainConfig, Task } from "../../state/model.ts";
import type { AgentNetworkReport } from "../../state/network/model.ts";
import { pairsOf } from "../../state/pairs.ts";
import { isTerminal } from "../../state/statuses.ts";
import type { QuickCluster } from "./cluster.ts";
import { TASK_START_MS_DEFAULT } from "./limits.ts";

export type Status = Pick<TaskStatus, "state" | "source" | "reason" | "message" | "labels" | "healthy">;

/** The times of a task that is already running count from the start of the simulation. */
export interface QuickBehavior {
  /** From the launch to TASK_RUNNING. Null if the task ends without running. */
  readonly startMs?: number | null;
  /** Infinity for a task that never ends. */
  readonly runMs: number;
  /** Default: TASK_FINISHED. */
  readonly end?: Status;
  /** The changes in the result of its checks. */
  readonly health?: readonly { readonly afterMs: number; readonly isHealthy: boolean }[];
  /** As a custom executor may. */
  readonly ignoresLimit?: boolean;
  /** From the kill to the end. Default: 0. */
  readonly stopMs?: number;
  /** Called if the task ends by itself or at its time limit. */
  readonly onExit?: () => void;
}

interface Process {
  readonly task: Task;
  readonly behavior: QuickBehavior;
  readonly timers: Timer[];
  /** The number of the agent's connection at the launch. */
  readonly connection: number;
  status: Status;
  isStopping: boolean;
  /** Set from the announcement of a drain. */
  drainsSinceMs?: number | undefined;
}

const KILLED: Status = { state: "TASK_KILLED" };
const OVER_LIMIT: Status = { state: "TASK_FAILED", reason: "REASON_MAX_COMPLETION_TIME_REACHED" };
const EVICTED = withEnd<Status>(
  { state: "TASK_GONE", reason: "REASON_CONTAINER_PREEMPTED" },
  { cause: "revoked" },
);
const DRAINING = { reason: "REASON_AGENT_DRAINING" } as const;
/** The master compares the UUIDs of one task only. */
const TERMINAL_UUID = "f".repeat(32);

export class QuickAgent {
  readonly id: AgentId;
  spec: AgentSpec;
  network: AgentNetworkReport | undefined;
  readonly #cluster: QuickCluster;
  readonly #processes = new Set<Process>();
  #connections = 0;
  #isAway = false;

  constructor(cluster: QuickCluster, id: AgentId, spec: AgentSpec) {
    this.id = id;
    this.spec = spec;
    this.#cluster = cluster;
  }

  register(): Decision {
    const processes = [...this.#processes];
    const executors = this.#cluster.state.agents.get(this.id)?.executors;
    const decision = this.#cluster.submit({
      kind: "register-agent",
      agentId: this.id,
      spec: this.spec,
      connectionId: `${this.id}-${++this.#connections}`,
      ...this.#holder(),
      ...(this.network && { network: this.network }),
      tasks: processes.map(({ task, status }) => ({
        frameworkId: task.frameworkId,
        taskId: task.id,
        state: status.state,
      })),
      executors: [...(executors ? pairsOf(executors) : [])].map(([frameworkId, executorId]) => ({
        frameworkId,
        executorId,
      })),
    });
    for (const process of processes) if (process.status.state !== "TASK_STAGING") this.#report(process);
    this.resumeDrain();
    return decision;
  }

  reconnect(): void {
    if (!this.#isAway && !isConnected(this.#cluster.state.agents.get(this.id))) this.register();
  }

  disconnect(): void {
    const connection = this.#cluster.state.agents.get(this.id)?.connection;
    if (connection?.kind === "connected")
      this.#cluster.submit({
        kind: "disconnect-agent",
        agentId: this.id,
        connectionId: connection.connectionId,
      });
  }

  /** Disconnects for a while. A reboot also loses the tasks. */
  leave(ms: number, isReboot: boolean): void {
    if (this.#isAway) return;
    this.#isAway = true;
    if (isReboot) this.forget(() => true);
    this.disconnect();
    this.#cluster.clock.after(ms, () => {
      this.#isAway = false;
      this.reconnect();
    });
  }

  /** Runs a new task, or continues one from its present state. */
  run(task: Task, behavior: QuickBehavior): void {
    const state = task.state === "TASK_UNREACHABLE" ? "TASK_RUNNING" : task.state;
    const process: Process = {
      task,
      behavior,
      timers: [],
      connection: this.#connections,
      status: { state },
      isStopping: false,
    };
    const { startMs = TASK_START_MS_DEFAULT } = behavior;
    this.#processes.add(process);
    if (isTerminal(state)) this.#later(process, 0, () => this.#report(process));
    else if (task.kill !== null) this.#stop(process, KILLED);
    else if (startMs === null || state === "TASK_RUNNING" || state === "TASK_KILLING")
      this.#live(process, task.deadline && task.deadline.overrunAt - this.#cluster.now);
    else
      this.#later(process, startMs, () => {
        this.#live(process, task.terms?.timeLimitMs);
        this.#set(process, { state: "TASK_RUNNING" });
      });
  }

  receive(message: AgentMessage): void {
    if (message.kind === "kill")
      this.kill(({ id, frameworkId }) => id === message.taskId && frameworkId === message.frameworkId);
    else if (message.kind === "shutdown-framework")
      this.forget((task) => task.frameworkId === message.frameworkId);
    else if (message.kind === "drain") this.resumeDrain();
    else if (message.kind === "shutdown-executor")
      this.#cluster.clock.after(0, () => this.endIdleExecutor(message.frameworkId, message.executorId));
  }

  kill(isSelected: (task: Task) => boolean, status: Status = KILLED): void {
    for (const process of this.#processes) if (isSelected(process.task)) this.#stop(process, status);
  }

  evictYoungest(): void {
    const youngest = [...this.#processes].findLast(
      ({ task, status }) => usesRevocable(task) && !isTerminal(status.state),
    );
    if (youngest !== undefined) this.#set(youngest, EVICTED);
  }

  /** Ends the tasks that were launched before the latest registration, as a reboot does. */
  loseOlderTasks(status: Status): void {
    for (const process of this.#processes)
      if (process.connection < this.#connections) this.#set(process, status);
  }

  /** Drops tasks without a status update. */
  forget(isSelected: (task: Task) => boolean): void {
    for (const process of this.#processes) {
      if (!isSelected(process.task)) continue;
      cancelTimers(process);
      this.#processes.delete(process);
    }
  }

  resumeDrain(): void {
    for (const process of this.#processes)
      if (this.#drainConfig() != null || process.drainsSinceMs !== undefined)
        this.#later(process, 0, () => this.#drain(process));
  }

  endIdleExecutor(frameworkId: FrameworkId, executorId: ExecutorId): void {
    for (const { task } of this.#processes)
      if (task.frameworkId === frameworkId && task.executorId === executorId) return;
    this.#cluster.submit({
      kind: "executor-exited",
      agentId: this.id,
      frameworkId,
      executorId,
      waitStatus: 0,
    });
  }

  #holder(): { readonly holder?: string } {
    const holder = this.#cluster.state.agents.get(this.id)?.holder;
    return holder === undefined ? {} : { holder };
  }

  #live(process: Process, limitMs = Number.POSITIVE_INFINITY): void {
    const { runMs, health = [], ignoresLimit } = process.behavior;
    for (const { afterMs, isHealthy } of health)
      this.#later(process, afterMs, () => this.#set(process, { state: "TASK_RUNNING", healthy: isHealthy }));
    this.#endAfter(process, runMs, ignoresLimit === true ? Number.POSITIVE_INFINITY : limitMs);
  }

  /** The task is the master's record, so it shows an extension of the limit. */
  #endAfter(process: Process, runMs: number, limitMs: number): void {
    const { end = { state: "TASK_FINISHED" }, onExit } = process.behavior;
    const totalMs = () => process.task.terms?.timeLimitMs ?? 0;
    const [isOverLimit, beforeMs] = [limitMs < runMs, totalMs()];
    this.#later(process, Math.min(limitMs, runMs), () => {
      if (isOverLimit && totalMs() > beforeMs) this.#endAfter(process, runMs - limitMs, totalMs() - beforeMs);
      else {
        onExit?.();
        this.#set(process, isOverLimit ? OVER_LIMIT : end);
      }
    });
  }

  #drainConfig(): DrainConfig | null | undefined {
    return this.#cluster.state.agents.get(this.id)?.deactivation?.drain;
  }

  /** A task with a handover time is told of the drain first, so that its framework can replace it. */
  #drain(process: Process): void {
    if (process.isStopping || isTerminal(process.status.state)) return;
    const [config, { now }, wasTold] = [
      this.#drainConfig(),
      this.#cluster,
      process.drainsSinceMs !== undefined,
    ];
    if (config == null) {
      process.drainsSinceMs = undefined;
      if (wasTold) this.#set(process, { ...process.status, ...DRAIN_CANCELED });
      return;
    }
    process.drainsSinceMs ??= now;
    const leftMs = process.drainsSinceMs + handoverOf(process, config) - now;
    if (leftMs > 0) {
      this.#set(process, { ...process.status, ...DRAINING });
      this.#later(process, leftMs, () => this.#drain(process));
    } else {
      this.#stop(process, { ...KILLED, ...DRAINING });
      this.#set(process, { state: "TASK_KILLING", ...DRAINING });
    }
  }

  #stop(process: Process, status: Status): void {
    if (process.isStopping || isTerminal(process.status.state)) return;
    process.isStopping = true;
    cancelTimers(process);
    this.#later(process, process.behavior.stopMs ?? 0, () => this.#set(process, status));
  }

  #later({ timers }: Process, ms: number, action: () => void): void {
    if (Number.isFinite(ms)) timers.push(this.#cluster.clock.after(ms, action));
  }

  #set(process: Process, status: Status): void {
    process.status = status;
    if (isTerminal(status.state)) cancelTimers(process);
    this.#report(process);
  }

  #report(process: Process): void {
    if (!isConnected(this.#cluster.state.agents.get(this.id))) return;
    const { frameworkId, id: taskId, executorId } = process.task;
    const { state, healthy } = process.status;
    const at = this.#cluster.clock.wallMs();
    const wire = {
      task_id: { value: taskId },
      agent_id: { value: this.id },
      source: "SOURCE_EXECUTOR",
      timestamp: at / 1_000,
      ...process.status,
    };
    const hasEnded = isTerminal(state);
    if (hasEnded) this.#processes.delete(process);
    this.#cluster.submit({
      kind: "update-status",
      agentId: this.id,
      frameworkId,
      taskId,
      status: { state, uuid: hasEnded ? TERMINAL_UUID : null, at, wire },
      latestState: state,
      ...(healthy !== undefined && { healthy }),
    });
    if (hasEnded && executorId !== null) this.endIdleExecutor(frameworkId, executorId);
  }
}

function cancelTimers({ timers }: Process): void {
  for (const timer of timers.splice(0)) timer.cancel();
}

function handoverOf({ task, status }: Process, config: DrainConfig): number {
  if (status.state !== "TASK_RUNNING") return 0;
  const info = decodeStored(messageTypes.TaskInfo, task.wire) ?? {};
  return Math.min(handoverMsOf(info, config), Number(config.maxGraceNanos ?? Number.POSITIVE_INFINITY) / 1e6);
}
