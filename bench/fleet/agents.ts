// Emulated agents. They connect, register, respond to pings and reconnect through the real agent's MasterLink, but run
// nothing: a task is reported as running immediately, and as killed on request.
import { randomUUID } from "node:crypto";
import { MasterLink } from "../../src/agents/master-link.ts";
import type { MasterFrame } from "../../src/agents/supervisor/effects.ts";
import {
  PROTOCOL_VERSION,
  type RegisterAgent,
  type StatusReport,
  TASKS_PER_RUN_MAX,
} from "../../src/contract/agent-protocol.ts";
import type { TaskState } from "../../src/contract/types.ts";
import { createUpgradeDialer } from "../../src/host/net/upgrade-dialer.ts";
import { nodeClock } from "../../src/host/node/clock.ts";
import { nodeRandom } from "../../src/host/node/random.ts";
import { numberToIpv4 } from "../../src/kernel/cidr.ts";
import { type Network, silentLogger } from "../../src/kernel/ports.ts";

/** The number of agents that register for the first time concurrently. */
const REGISTERING_MAX = 500;
const FIRST_IP = 10 * 2 ** 24 + 1;
const scalar = (name: string, value: number) => ({ name, type: "SCALAR" as const, scalar: { value } });
const RESOURCES = [
  scalar("cpus", 12),
  scalar("mem", 16_384),
  scalar("disk", 1_000_000),
  { name: "ports", type: "RANGES", ranges: { range: [{ begin: 31_000, end: 32_000 }] } } as const,
];

const random = nodeRandom();

export interface FleetCounts {
  /** Number of launches that the agents received, and of tasks whose TASK_RUNNING was acknowledged. */
  launched: number;
  running: number;
}

export interface FleetOptions {
  /** Defaults to the real agent's dialer. */
  readonly network?: Pick<Network, "dial">;
  /** Omits TASK_STARTING, which halves the status updates of a launch. */
  readonly skipsStarting?: boolean;
  readonly onRegistered?: () => void;
  readonly onLaunch?: () => void;
}

/**
 * Resolves when all agents have registered. Each agent starts at a different position in the list of masters.
 * @returns a function that stops the agents, which would otherwise join a later cluster that gets the same port
 */
export async function startFleet(
  masters: readonly string[],
  agents: number,
  counts: FleetCounts,
  options: FleetOptions = {},
): Promise<() => void> {
  const fleet: EmulatedAgent[] = [];
  let next = 0;
  const registerNext = async (): Promise<void> => {
    while (next < agents) {
      const first = next % masters.length;
      const rotated = [...masters.slice(first), ...masters.slice(0, first)];
      const agent = new EmulatedAgent(next++, rotated, counts, options);
      fleet.push(agent);
      await agent.start();
    }
  };
  await Promise.all(Array.from({ length: REGISTERING_MAX }, registerNext));
  return () => {
    for (const agent of fleet) agent.stop();
  };
}

interface Task {
  readonly frameworkId: string;
  readonly state: TaskState;
  /** Resent after each registration. */
  unacknowledged: StatusReport | null;
}

class EmulatedAgent {
  readonly #number: number;
  readonly #counts: FleetCounts;
  readonly #options: FleetOptions;
  readonly #link: MasterLink;
  readonly #instance = randomUUID();
  readonly #tasks = new Map<string, Task>();
  #id: string | undefined;
  #onStarted: () => void = () => undefined;

  constructor(number: number, masters: readonly string[], counts: FleetCounts, options: FleetOptions) {
    this.#number = number;
    this.#counts = counts;
    this.#options = options;
    this.#link = new MasterLink({
      masters,
      network: options.network ?? createUpgradeDialer(),
      clock: nodeClock,
      random,
      logger: silentLogger,
      onDialed: (attempt) => this.#link.register(attempt, this.#registration()),
      onFrame: (frame) => this.#onFrame(frame),
      onRevoked: () => undefined,
      onRejected: fail,
      onDuplicateId: fail,
    });
  }

  start(): Promise<void> {
    return new Promise((resolve) => {
      this.#onStarted = resolve;
      this.#link.start();
    });
  }

  stop(): void {
    this.#link.stop();
  }

  #onFrame(frame: MasterFrame): void {
    if (frame.kind === "registered") this.#onRegistered(frame);
    else if (frame.kind === "run") this.#run(frame.framework.id?.value, frame.task.task_id.value);
    else if (frame.kind === "run-tasks") {
      for (const { task_id } of frame.tasks) this.#run(frame.framework.id?.value, task_id.value);
    } else if (frame.kind === "kill") this.#report(frame.frameworkId, frame.taskId, "TASK_KILLED");
    else if (frame.kind === "acknowledge") this.#onAcknowledged(frame.taskId);
    else if (frame.kind === "shutdown") fail(frame.message);
  }

  #onRegistered({ agentId, takesImages, takesUsage }: Extract<MasterFrame, { kind: "registered" }>): void {
    this.#id = agentId;
    if (takesImages === true) this.#link.send({ kind: "images-held", key: this.#instance, digests: [] });
    if (takesUsage === true) this.#link.send({ kind: "usage-index", namespaces: [], paths: [] });
    for (const { unacknowledged } of this.#tasks.values())
      if (unacknowledged !== null) this.#link.send({ kind: "status", ...unacknowledged });
    this.#options.onRegistered?.();
    this.#onStarted();
  }

  #run(frameworkId = "", taskId: string): void {
    if (this.#tasks.has(taskId)) return;
    this.#counts.launched++;
    this.#options.onLaunch?.();
    this.#report(
      frameworkId,
      taskId,
      this.#options.skipsStarting === true ? "TASK_RUNNING" : "TASK_STARTING",
    );
  }

  #onAcknowledged(taskId: string): void {
    const task = this.#tasks.get(taskId);
    if (task?.unacknowledged == null) return;
    task.unacknowledged = null;
    if (task.state === "TASK_STARTING") this.#report(task.frameworkId, taskId, "TASK_RUNNING");
    else if (task.state === "TASK_RUNNING") this.#counts.running++;
    else this.#tasks.delete(taskId);
  }

  #report(frameworkId: string, taskId: string, state: TaskState): void {
    if (state === "TASK_KILLED") this.#counts.running--;
    const status = {
      task_id: { value: taskId },
      agent_id: { value: this.#id ?? "" },
      executor_id: { value: taskId },
      state,
      source: "SOURCE_EXECUTOR",
      timestamp: Date.now() / 1_000,
      uuid: Buffer.from(randomUUID().replaceAll("-", ""), "hex"),
    } as const;
    const report = { frameworkId, status, latestState: state };
    this.#tasks.set(taskId, { frameworkId, state, unacknowledged: report });
    this.#link.send({ kind: "status", ...report });
  }

  #registration(): RegisterAgent {
    const tasks = Array.from(this.#tasks, ([taskId, { frameworkId, state }]) => ({
      frameworkId,
      taskId,
      state,
    }));
    const ip = numberToIpv4(FIRST_IP + this.#number);
    const frame: RegisterAgent = {
      kind: "register",
      takesVolumeOptions: true,
      protocolVersion: PROTOCOL_VERSION,
      instance: this.#instance,
      info: { hostname: `bench-${this.#number}`, port: 5051, resources: RESOURCES },
      ip,
      version: "bench",
      tasksPerRunMax: TASKS_PER_RUN_MAX,
      takesVolumes: true,
      takesNetworkChanges: true,
      drains: true,
      takesGroups: true,
      takesNamedVolumes: true,
      takesScopes: true,
      takesRevoked: true,
      takesPolicies: true,
      takesPingIntervals: true,
      clusterNetwork: { problem: "the agent is emulated", address: ip, localNetworks: [] },
      tasks,
      executors: [],
    };
    return this.#id === undefined ? frame : Object.assign(frame, { agentId: this.#id });
  }
}

function fail(reason: string): never {
  throw new Error(`the master rejected an agent: ${reason}`);
}
