// Emulated agents. They connect, register, respond to pings and reconnect through the real agent's MasterLink, but run
// nothing: a task is reported as running immediately, and as killed on request.
import { randomUUID } from "node:crypto";
import { MasterLink } from "../../src/agents/master-link.ts";
import type { MasterFrame } from "../../src/agents/supervisor/effects.ts";
import {
  type NamespaceAgentUsage,
  PROTOCOL_VERSION,
  type RegisterAgent,
  TASKS_PER_RUN_MAX,
} from "../../src/contract/agent-protocol.ts";
import type { FrameworkInfo, TaskInfo, TaskState, TaskStatus } from "../../src/contract/types.ts";
import { createUpgradeDialer } from "../../src/host/net/upgrade-dialer.ts";
import { nodeClock } from "../../src/host/node/clock.ts";
import { nodeRandom } from "../../src/host/node/random.ts";
import { numberToIpv4 } from "../../src/kernel/cidr.ts";
import { type Network, silentLogger } from "../../src/kernel/ports.ts";
import { isTerminal } from "../../src/state/statuses.ts";

/** The number of agents that register for the first time concurrently. */
const REGISTERING_MAX = 500;
/** 10.1.0.1, which is outside the subnet of the simulated machines. */
const FIRST_IP = 10 * 2 ** 24 + 2 ** 16 + 1;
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
  /** Creates an agent of a subclass. */
  readonly create?: (number: number, masters: readonly string[]) => EmulatedAgent;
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
      const agent = options.create?.(next, rotated) ?? new EmulatedAgent(next, rotated, counts, options);
      next++;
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
  state: TaskState;
  /** The first has been sent, and is resent after each registration. */
  readonly unacknowledged: TaskStatus[];
}

export type StatusFields = Pick<TaskStatus, "state" | "healthy" | "reason" | "container_status">;

export class EmulatedAgent {
  readonly #number: number;
  readonly #counts: FleetCounts;
  readonly #options: FleetOptions;
  protected readonly link: MasterLink;
  readonly #instance = randomUUID();
  readonly #tasks = new Map<string, Task>();
  #id: string | undefined;
  #onStarted: () => void = () => undefined;

  constructor(number: number, masters: readonly string[], counts: FleetCounts, options: FleetOptions) {
    this.#number = number;
    this.#counts = counts;
    this.#options = options;
    this.link = new MasterLink({
      masters,
      network: options.network ?? createUpgradeDialer(),
      clock: nodeClock,
      random,
      logger: silentLogger,
      onDialed: (attempt) => this.link.register(attempt, this.registration()),
      onFrame: (frame) => this.onFrame(frame),
      namespaceUsage: () => this.namespaceUsage(),
      onRevoked: () => undefined,
      onRejected: fail,
      onDuplicateId: fail,
    });
  }

  start(): Promise<void> {
    return new Promise((resolve) => {
      this.#onStarted = resolve;
      this.link.start();
    });
  }

  stop(): void {
    this.link.stop();
  }

  protected onFrame(frame: MasterFrame): void {
    if (frame.kind === "registered") this.#onRegistered(frame);
    else if (frame.kind === "run") this.#run(frame.framework, frame.task);
    else if (frame.kind === "run-tasks") for (const task of frame.tasks) this.#run(frame.framework, task);
    else if (frame.kind === "kill") this.report(frame.taskId, { state: "TASK_KILLED" });
    else if (frame.kind === "acknowledge") this.#acknowledge(frame.taskId, frame.uuid);
    else if (frame.kind === "admission-query")
      this.link.send({ kind: "admission-result", id: frame.id, status: "passed", reason: "" });
    else if (frame.kind === "shutdown") fail(frame.message);
  }

  #onRegistered({ agentId }: Extract<MasterFrame, { kind: "registered" }>): void {
    this.#id = agentId;
    this.link.send({ kind: "images-held", key: this.#instance, digests: [] });
    this.sendUsageIndex();
    for (const task of this.#tasks.values()) this.#sendNext(task);
    this.#options.onRegistered?.();
    this.#onStarted();
  }

  protected sendUsageIndex(): void {
    this.link.send({ kind: "usage-index", namespaces: [], paths: [] });
  }

  protected namespaceUsage(): readonly NamespaceAgentUsage[] {
    return [];
  }

  #run(framework: FrameworkInfo, task: TaskInfo): void {
    if (this.#tasks.has(task.task_id.value)) return;
    const frameworkId = framework.id?.value ?? "";
    this.#tasks.set(task.task_id.value, { frameworkId, state: "TASK_STAGING", unacknowledged: [] });
    this.#counts.launched++;
    this.#options.onLaunch?.();
    this.launch(task, framework);
  }

  protected launch({ task_id }: TaskInfo, _framework: FrameworkInfo): void {
    if (this.#options.skipsStarting !== true) this.report(task_id.value, { state: "TASK_STARTING" });
    this.report(task_id.value, { state: "TASK_RUNNING" });
  }

  #acknowledge(taskId: string, uuid: Uint8Array): void {
    const task = this.#tasks.get(taskId);
    const status = task?.unacknowledged[0];
    if (task === undefined || status?.uuid === undefined || Buffer.compare(status.uuid, uuid) !== 0) return;
    task.unacknowledged.shift();
    if (isTerminal(status.state)) this.#tasks.delete(taskId);
    this.onAcknowledged(status);
    this.#sendNext(task);
  }

  protected onAcknowledged({ state }: TaskStatus): void {
    if (state === "TASK_RUNNING") this.#counts.running++;
    else if (isTerminal(state)) this.#counts.running--;
  }

  protected report(taskId: string, fields: StatusFields): void {
    const task = this.#tasks.get(taskId);
    if (task === undefined || isTerminal(task.state)) return;
    task.state = fields.state;
    task.unacknowledged.push({
      task_id: { value: taskId },
      agent_id: { value: this.#id ?? "" },
      executor_id: { value: taskId },
      source: "SOURCE_EXECUTOR",
      timestamp: Date.now() / 1_000,
      uuid: Buffer.from(randomUUID().replaceAll("-", ""), "hex"),
      ...fields,
    });
    if (task.unacknowledged.length === 1) this.#sendNext(task);
  }

  #sendNext({ frameworkId, state, unacknowledged: [status] }: Task): void {
    if (status !== undefined) this.link.send({ kind: "status", frameworkId, status, latestState: state });
  }

  protected registration(): RegisterAgent {
    const tasks = Array.from(this.#tasks, ([taskId, { frameworkId, state }]) => ({
      frameworkId,
      taskId,
      state,
    }));
    const ip = numberToIpv4(FIRST_IP + this.#number);
    const frame: RegisterAgent = {
      kind: "register",
      protocolVersion: PROTOCOL_VERSION,
      instance: this.#instance,
      info: { hostname: `bench-${this.#number}`, port: 5051, resources: RESOURCES },
      ip,
      version: "bench",
      tasksPerRunMax: TASKS_PER_RUN_MAX,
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
