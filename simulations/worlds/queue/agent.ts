// An agent of the quick cluster. Its tasks are timers, and its status updates need no acknowledgement.
import { makeResources } from "../../../src/allocator/index.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { type AgentId, asId, type FrameworkId, type TaskId } from "../../../src/kernel/ids.ts";
import type { Timer } from "../../../src/kernel/ports.ts";
import type { TaskLaunched } from "../../../src/state/events.ts";
import type { AgentSpec, TaskStateName } from "../../../src/state/model.ts";
import type { QuickCluster } from "./cluster.ts";

const START_MS = 50;
const RECONNECT_MS = 300;
const MEM_PER_CPU = 1_024;

export interface TaskBehavior {
  /** Infinity for a task that never ends. */
  readonly runMs: number;
  readonly fails?: boolean;
  /** As a custom executor may. */
  readonly ignoresLimit?: boolean;
  /** From the kill to the end. Default: 0. */
  readonly stopMs?: number;
}

export interface AgentOptions {
  readonly name: string;
  readonly cpus: number;
  readonly rack?: string;
  readonly behaviorOf: (taskId: string) => TaskBehavior;
}

interface Process {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  readonly behavior: TaskBehavior;
  state: TaskStateName;
  reason?: string;
  timer: Timer | undefined;
}

export class QuickAgent {
  readonly id: AgentId;
  readonly #cluster: QuickCluster;
  readonly #options: AgentOptions;
  readonly #processes = new Map<TaskId, Process>();
  #connectionId: string | null = null;
  #connections = 0;
  #isAway = false;

  constructor(cluster: QuickCluster, options: AgentOptions) {
    this.id = asId(options.name);
    this.#cluster = cluster;
    this.#options = options;
    this.#register();
  }

  /** Disconnects for a while. A reboot also loses the tasks. */
  leave(ms: number, isReboot: boolean): void {
    if (this.#isAway) return;
    const connectionId = this.#connectionId;
    this.#isAway = true;
    this.#connectionId = null;
    for (const { timer } of isReboot ? this.#processes.values() : []) timer?.cancel();
    if (isReboot) this.#processes.clear();
    if (connectionId !== null)
      this.#cluster.submit({ kind: "disconnect-agent", agentId: this.id, connectionId });
    this.#cluster.clock.after(ms, () => {
      this.#isAway = false;
      this.#register();
    });
  }

  onFailover(): void {
    this.#connectionId = null;
    this.#cluster.clock.after(RECONNECT_MS, () => this.#register());
  }

  launch({ frameworkId, taskId, terms }: TaskLaunched): void {
    const behavior = this.#options.behaviorOf(taskId);
    const process: Process = { frameworkId, taskId, behavior, state: "TASK_STAGING", timer: undefined };
    const limitMs = behavior.ignoresLimit === true ? undefined : terms?.timeLimitMs;
    this.#processes.set(taskId, process);
    this.#later(process, START_MS, () => {
      this.#set(process, "TASK_RUNNING");
      if (limitMs !== undefined && limitMs < behavior.runMs)
        this.#later(process, limitMs, () =>
          this.#set(process, "TASK_FAILED", "REASON_MAX_COMPLETION_TIME_REACHED"),
        );
      else if (Number.isFinite(behavior.runMs))
        this.#later(process, behavior.runMs, () =>
          this.#set(process, behavior.fails ? "TASK_FAILED" : "TASK_FINISHED"),
        );
    });
  }

  kill(taskId: TaskId): void {
    const process = this.#processes.get(taskId);
    if (process === undefined || !isLive(process)) return;
    this.#later(process, process.behavior.stopMs ?? 0, () => this.#set(process, "TASK_KILLED"));
  }

  #later(process: Process, ms: number, action: () => void): void {
    process.timer?.cancel();
    process.timer = this.#cluster.clock.after(ms, action);
  }

  #set(process: Process, state: TaskStateName, reason?: string): void {
    Object.assign(process, { state }, reason === undefined ? {} : { reason });
    this.#report(process);
  }

  #report(process: Process): void {
    if (this.#connectionId === null) return;
    const { frameworkId, taskId, state, reason } = process;
    const at = this.#cluster.clock.wallMs();
    const ids = { task_id: { value: taskId }, agent_id: { value: this.id } };
    const wire = {
      ...ids,
      state,
      source: "SOURCE_EXECUTOR",
      timestamp: at / 1_000,
      ...(reason && { reason }),
    };
    if (!isLive(process)) this.#processes.delete(taskId);
    const status = { state, uuid: null, at, wire };
    this.#cluster.submit({
      kind: "update-status",
      agentId: this.id,
      frameworkId,
      taskId,
      status,
      latestState: state,
    });
  }

  #register(): void {
    if (this.#isAway || this.#connectionId !== null) return;
    const processes = [...this.#processes.values()];
    this.#connectionId = `${this.id}-${++this.#connections}`;
    const decision = this.#cluster.submit({
      kind: "register-agent",
      agentId: this.id,
      spec: specOf(this.#options),
      connectionId: this.#connectionId,
      tasks: processes.map(({ frameworkId, taskId, state }) => ({ frameworkId, taskId, state })),
      executors: [],
    });
    assert(decision.kind === "accepted", "an agent was refused", { decision });
    for (const process of processes) if (process.state !== "TASK_STAGING") this.#report(process);
  }
}

/** Creates the agents, and delivers the cluster's launches and kills to them. */
export function addAgents(cluster: QuickCluster, all: readonly AgentOptions[]): readonly QuickAgent[] {
  const agents = new Map(all.map((options) => [options.name, new QuickAgent(cluster, options)]));
  cluster.listeners.push({
    onEvent: (event) =>
      event.kind === "TaskLaunched" ? agents.get(event.agentId)?.launch(event) : undefined,
    onEffect(effect) {
      if (effect.to === "agent" && effect.message.kind === "kill")
        agents.get(effect.agentId)?.kill(effect.message.taskId);
    },
    onFailover() {
      for (const agent of agents.values()) agent.onFailover();
    },
  });
  return [...agents.values()];
}

function isLive({ state }: Process): boolean {
  return state === "TASK_STAGING" || state === "TASK_RUNNING";
}

function specOf({ name: hostname, cpus, rack }: AgentOptions): AgentSpec {
  const amounts = Object.entries({ cpus, mem: cpus * MEM_PER_CPU });
  const resources = makeResources([
    ...amounts.map(
      ([name, amount]) => ({ name, meta: "", value: { kind: "scalar", millis: amount * 1_000 } }) as const,
    ),
    { name: "ports", meta: "", value: { kind: "ranges", ranges: [{ begin: 31_000, end: 32_000 }] } },
  ]);
  assert(resources.ok, "an agent's resources are invalid");
  const attributes = rack === undefined ? {} : { rack };
  return { hostname, port: 5051, resources: resources.value, attributes, version: "1", wire: { hostname } };
}
