// Fake agents that run nothing. They report each task as running immediately, and as killed on request.
import { randomUUID } from "node:crypto";
import { packFrame, unpackToAgent } from "../../src/agents/frames.ts";
import {
  type FromAgent,
  PROTOCOL_VERSION,
  STATUSES_PER_FRAME_MAX,
  type StatusReport,
  TASKS_PER_RUN_MAX,
} from "../../src/contract/agent-protocol.ts";
import type { TaskState } from "../../src/contract/types.ts";
import { createUpgradeDialer } from "../../src/host/net/upgrade-dialer.ts";
import type { Connection } from "../../src/kernel/ports.ts";

const PORTS = { begin: 31_000, end: 32_000 };

export interface FleetCounts {
  /** Number of launches that the agents received, and of running tasks. */
  launched: number;
  running: number;
}

/** Registers the given number of agents with the leader. */
export async function startFleet(api: string, agents: number, counts: FleetCounts): Promise<void> {
  await Promise.all(
    Array.from({ length: agents }, (_, i) => new FakeAgent(`bench-${i}`, counts).connect(api)),
  );
}

class FakeAgent {
  readonly #hostname: string;
  readonly #counts: FleetCounts;
  #connection: Connection | undefined;
  #id = "";
  /** The last reported state of each task. */
  readonly #states = new Map<string, TaskState>();
  #reports: StatusReport[] = [];

  constructor(hostname: string, counts: FleetCounts) {
    this.#hostname = hostname;
    this.#counts = counts;
  }

  connect(api: string): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#connection = createUpgradeDialer().dial(api, {
        onOpen: () => this.#send(this.#registration()),
        onFrame: (bytes) => this.#onFrame(bytes, resolve),
        onClose: (reason) => reject(new Error(reason)),
      });
    });
  }

  #onFrame(bytes: Uint8Array, onRegistered: () => void): void {
    const frame = unpackToAgent(bytes);
    if (!frame.ok) throw new Error(frame.error);
    const { value } = frame;
    if (value.kind === "ping") this.#send({ kind: "pong" });
    else if (value.kind === "registered") {
      this.#id = value.agentId;
      onRegistered();
    } else if (value.kind === "run") this.#run(value.framework.id?.value, value.task.task_id.value);
    else if (value.kind === "run-tasks") {
      for (const { task_id } of value.tasks) this.#run(value.framework.id?.value, task_id.value);
    } else if (value.kind === "kill") this.#report(value.frameworkId, value.taskId, "TASK_KILLED");
    else if (value.kind === "acknowledge") this.#acknowledged(value.frameworkId, value.taskId);
  }

  #run(frameworkId = "", taskId: string): void {
    if (this.#states.has(taskId)) return;
    this.#counts.launched++;
    this.#report(frameworkId, taskId, "TASK_STARTING");
  }

  #acknowledged(frameworkId: string, taskId: string): void {
    const state = this.#states.get(taskId);
    if (state === "TASK_STARTING") this.#report(frameworkId, taskId, "TASK_RUNNING");
    else if (state === "TASK_RUNNING") this.#counts.running++;
    else this.#states.delete(taskId);
  }

  #report(frameworkId: string, taskId: string, state: TaskState): void {
    if (state === "TASK_KILLED") this.#counts.running--;
    this.#states.set(taskId, state);
    const status = {
      task_id: { value: taskId },
      agent_id: { value: this.#id },
      executor_id: { value: taskId },
      state,
      source: "SOURCE_EXECUTOR",
      timestamp: Date.now() / 1_000,
      uuid: Buffer.from(randomUUID().replaceAll("-", ""), "hex"),
    } as const;
    this.#reports.push({ frameworkId, status, latestState: state });
    if (this.#reports.length === 1) queueMicrotask(() => this.#flush());
  }

  #flush(): void {
    const reports = this.#reports;
    this.#reports = [];
    for (let at = 0; at < reports.length; at += STATUSES_PER_FRAME_MAX)
      this.#send({ kind: "statuses", statuses: reports.slice(at, at + STATUSES_PER_FRAME_MAX) });
  }

  #send(frame: FromAgent): void {
    const packed = packFrame(frame);
    if (!packed.ok) throw new Error(packed.error);
    this.#connection?.send(packed.value);
  }

  #registration(): FromAgent {
    const scalar = (name: string, value: number) => ({ name, type: "SCALAR" as const, scalar: { value } });
    const ports = { name: "ports", type: "RANGES", ranges: { range: [PORTS] } } as const;
    return {
      kind: "register",
      protocolVersion: PROTOCOL_VERSION,
      info: {
        hostname: this.#hostname,
        resources: [scalar("cpus", 1_000), scalar("mem", 1_000_000), scalar("disk", 1_000_000), ports],
      },
      version: "bench",
      tasksPerRunMax: TASKS_PER_RUN_MAX,
      tasks: [],
      executors: [],
    };
  }
}
