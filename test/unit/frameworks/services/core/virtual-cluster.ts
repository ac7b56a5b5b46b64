// An in-memory master and agents, as a scheduler sees them: offers and filters, task lifecycles, status updates that
// are retried until acknowledged, and reconciliation. An unreachable agent's updates are not delivered.

import { isDeepStrictEqual } from "node:util";
import { type VolumeListing, volumeRequests } from "../../../../../src/contract/named-volumes.ts";
import type {
  Attribute,
  Offer,
  OfferOperation,
  Resource,
  TaskInfo,
  TaskState,
  TaskStatus,
} from "../../../../../src/contract/types.ts";
import type { SchedulerAction } from "../../../../../src/frameworks/runtime/core.ts";
import type { Input } from "../../../../../src/frameworks/services/core/inputs.ts";
import { isTerminal } from "../../../../../src/kernel/task-states.ts";
import type { VirtualClock } from "../../../raft/support/virtual-clock.ts";
import { ports, scalar } from "../placement/samples.ts";

export interface VirtualTask {
  readonly info: TaskInfo;
  readonly agentId: string;
  state: TaskState;
  /** Unacknowledged updates, oldest first. */
  readonly updates: TaskStatus[];
}

interface VirtualAgent {
  /** Reserved resources that no task uses. */
  reserved: Resource[];
  isReachable: boolean;
  isDraining: boolean;
  offer: string | undefined;
  filteredUntil: number;
}

export type HandleInput = (input: Input) => Promise<void>;

const SECOND_MS = 1_000;
export const CPUS_PER_AGENT = 4;

export class VirtualCluster {
  readonly tasks = new Map<string, VirtualTask>();
  readonly calls: SchedulerAction[] = [];
  readonly agents = new Map<string, VirtualAgent>();
  /** The states that a launched task goes through. */
  behave: (info: TaskInfo) => readonly TaskState[] = () => ["TASK_STARTING", "TASK_RUNNING"];
  /** Latency of calls and of state transitions. */
  delayMs: () => number = () => 10;
  /** Selects calls to drop. */
  isLost: (action: SchedulerAction) => boolean = () => false;
  /** Agents with scheduled maintenance. */
  readonly unavailable = new Set<string>();
  /** The agent of each named volume. */
  readonly volumes = new Map<string, string>();
  /** Whether the list of volumes omits all of them, like one that was read before their creation. */
  isListingStale = false;
  /** The role that offers are allocated to. */
  role = "*";
  /** The attributes of every offer. */
  attributes: readonly Attribute[] = [];
  private readonly clock: VirtualClock;
  private scheduler: HandleInput | undefined;
  private isSuppressed = false;
  private offers = 0;
  private updates = 0;
  private lastCallAt = 0;

  constructor(clock: VirtualClock, agents: number) {
    this.clock = clock;
    for (let index = 0; index < agents; index++) this.addAgent(`a${index}`);
    this.later(() => this.allocatePeriodically());
  }

  addAgent(id: string): void {
    this.agents.set(id, {
      reserved: [],
      isReachable: true,
      isDraining: false,
      offer: undefined,
      filteredUntil: 0,
    });
  }

  /** Replaces the previous scheduler. */
  subscribe(handle: HandleInput): void {
    this.scheduler = handle;
    for (const agent of this.agents.values()) agent.offer = undefined;
    void handle({ kind: "subscribed", frameworkId: "f" });
    for (const task of this.tasks.values()) void this.deliver(task, handle);
  }

  disconnect(): void {
    this.scheduler = undefined;
  }

  /**
   * Delivers a call if its scheduler is still connected. Calls can be reordered, except for offer-related ones, whose
   * order the SDK preserves.
   */
  send(from: HandleInput, action: SchedulerAction): void {
    const now = this.clock.monotonicMs();
    const isAboutOffers = action.kind !== "kill" && action.kind !== "reconcile";
    const at = isAboutOffers ? Math.max(now + this.delayMs(), this.lastCallAt) : now + this.delayMs();
    if (isAboutOffers) this.lastCallAt = at;
    this.clock.after(at - now, () => {
      if (this.scheduler !== from || this.isLost(action)) return;
      this.calls.push(action);
      this.handleCall(action);
    });
  }

  disconnectAgent(agentId: string): void {
    const agent = this.agents.get(agentId);
    if (agent === undefined || !agent.isReachable) return;
    agent.isReachable = false;
    agent.offer = undefined;
    for (const task of this.alive(agentId)) this.sendMasterUpdate(task.info, agentId, "TASK_UNREACHABLE");
  }

  /** Starts a graceful drain. The agent is no longer offered. */
  drain(agentId: string): void {
    const agent = this.agents.get(agentId);
    if (agent === undefined) return;
    agent.isDraining = true;
    agent.offer = undefined;
    for (const { info, state } of this.alive(agentId)) {
      this.setTaskState(info.task_id.value, state, { reason: "REASON_AGENT_DRAINING" });
    }
  }

  undrain(agentId: string): void {
    const agent = this.agents.get(agentId);
    if (agent !== undefined) agent.isDraining = false;
  }

  /** Reconnects an unreachable agent, whose tasks are still running. */
  reconnectAgent(agentId: string): void {
    const agent = this.agents.get(agentId);
    if (agent === undefined || agent.isReachable) return;
    agent.isReachable = true;
    for (const task of this.alive(agentId)) this.sendMasterUpdate(task.info, agentId, task.state);
    for (const task of this.tasks.values()) {
      if (task.agentId === agentId && this.scheduler !== undefined) void this.deliver(task, this.scheduler);
    }
  }

  /** All non-terminal tasks, including those on unreachable agents. */
  alive(agentId?: string): readonly VirtualTask[] {
    return [...this.tasks.values()].filter(
      (each) => !isTerminal(each.state) && (agentId === undefined || each.agentId === agentId),
    );
  }

  setTaskState(taskId: string, state: TaskState, overrides: Partial<TaskStatus> = {}): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || isTerminal(task.state)) return;
    task.state = state;
    if (isTerminal(state)) this.agents.get(task.agentId)?.reserved.push(...reservedOf(task.info));
    task.updates.push({
      ...this.status(task.info, task.agentId, state),
      uuid: Uint8Array.of(1),
      ...overrides,
    });
    if (this.scheduler !== undefined && task.updates.length === 1) void this.deliver(task, this.scheduler);
  }

  private handleCall(action: SchedulerAction): void {
    if (action.kind === "accept") this.accept(action);
    else if (action.kind === "decline") this.decline(action.offerIds, action.refuseSeconds);
    else if (action.kind === "kill") this.kill(action.taskId);
    else if (action.kind === "reconcile") this.reconcile(action.tasks);
    else if (action.kind === "suppress") this.isSuppressed = true;
    else if (action.kind === "revive") {
      this.isSuppressed = false;
      for (const agent of this.agents.values()) agent.filteredUntil = 0;
      this.allocate();
    }
  }

  private accept({ offerIds, operations, refuseSeconds }: SchedulerAction & { kind: "accept" }): void {
    const [agentId, agent] = [...this.agents].find(([, { offer }]) => offerIds.includes(offer ?? "")) ?? [];
    const infos = operations.flatMap(
      ({ launch, launch_group }) => launch?.task_infos ?? launch_group?.task_group.tasks ?? [],
    );
    if (agent !== undefined) for (const operation of operations) applyOperation(agent, operation);
    for (const info of infos) {
      if (agentId === undefined)
        this.sendMasterUpdate(info, info.agent_id.value, "TASK_DROPPED", { reason: "REASON_INVALID_OFFERS" });
      else this.launch(info, agentId);
    }
    if (agent !== undefined) this.setFilter(agent, refuseSeconds);
  }

  private launch(info: TaskInfo, agentId: string): void {
    if (this.tasks.has(info.task_id.value)) throw new Error(`${info.task_id.value} was launched twice`);
    this.tasks.set(info.task_id.value, { info, agentId, state: "TASK_STAGING", updates: [] });
    const agent = this.agents.get(agentId);
    for (const each of reservedOf(info)) if (agent !== undefined) take(agent, each);
    for (const name of volumeNamesOf(info)) if (!this.volumes.has(name)) this.volumes.set(name, agentId);
    const states = this.behave(info);
    const next = (index: number): void => {
      const state = states[index];
      if (state === undefined) return;
      this.setTaskState(info.task_id.value, state);
      this.later(() => next(index + 1));
    };
    this.later(() => next(0));
  }

  private kill(taskId: string): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || isTerminal(task.state)) this.reconcile([{ taskId }]);
    else if (this.agents.get(task.agentId)?.isReachable === true) {
      this.later(() => this.setTaskState(taskId, "TASK_KILLED"));
    }
  }

  private reconcile(tasks: readonly { readonly taskId: string; readonly agentId?: string }[]): void {
    if (tasks.length === 0) {
      for (const task of this.alive()) {
        if (this.agents.get(task.agentId)?.isReachable === true)
          this.sendMasterUpdate(task.info, task.agentId, task.state);
      }
      return;
    }
    for (const { taskId, agentId = "a0" } of tasks) {
      const task = this.tasks.get(taskId);
      const info = task?.info ?? { name: "", task_id: { value: taskId }, agent_id: { value: agentId } };
      const isReachable = this.agents.get(task?.agentId ?? agentId)?.isReachable === true;
      const known = isReachable ? (task?.state ?? "TASK_GONE") : "TASK_UNREACHABLE";
      this.sendMasterUpdate(info, task?.agentId ?? agentId, known);
    }
  }

  private decline(ids: readonly string[], refuseSeconds: number): void {
    for (const agent of this.agents.values()) {
      if (agent.offer !== undefined && ids.includes(agent.offer)) this.setFilter(agent, refuseSeconds);
    }
  }

  private setFilter(agent: VirtualAgent, seconds: number): void {
    agent.offer = undefined;
    agent.filteredUntil = this.clock.monotonicMs() + seconds * SECOND_MS;
  }

  private allocatePeriodically(): void {
    this.allocate();
    this.clock.after(SECOND_MS, () => this.allocatePeriodically());
  }

  private allocate(): void {
    if (this.scheduler === undefined || this.isSuppressed) return;
    const offers: Offer[] = [];
    for (const [id, agent] of this.agents) {
      const isOffered = agent.isReachable && !agent.isDraining && agent.offer === undefined;
      if (isOffered && agent.filteredUntil <= this.clock.monotonicMs()) offers.push(this.offer(id, agent));
    }
    if (offers.length > 0) void this.scheduler({ kind: "offers", offers, volumes: this.listing() });
  }

  private listing(): VolumeListing {
    const volumes = [...(this.isListingStale ? [] : this.volumes)].map(([name, agentId]) => ({
      ...{ name, agentId, owner: "", sizeMb: 128, hostname: `host-${agentId}`, path: name, createdAt: 0 },
      status: "available" as const,
      users: this.alive()
        .filter(({ info }) => volumeNamesOf(info).includes(name))
        .map(({ info }) => ({ frameworkId: "f", taskId: info.task_id.value })),
    }));
    return { volumes, unsupportedAgents: [] };
  }

  private offer(id: string, agent: VirtualAgent): Offer {
    agent.offer = `o${this.offers++}`;
    const taken = [...this.alive(id).flatMap(({ info }) => info.resources ?? []), ...agent.reserved];
    const used = taken.reduce(
      (sum, { name, scalar: amount }) => sum + (name === "cpus" ? (amount?.value ?? 0) : 0),
      0,
    );
    const cpus = Math.round((CPUS_PER_AGENT - used) * 1_000) / 1_000;
    return {
      id: { value: agent.offer },
      framework_id: { value: "f" },
      agent_id: { value: id },
      hostname: `host-${id}`,
      allocation_info: { role: this.role },
      attributes: this.attributes,
      // Later than the end of any test.
      ...(this.unavailable.has(id)
        ? { unavailability: { start: { nanoseconds: 4_000_000_000_000_000_000n } } }
        : {}),
      resources: [
        scalar("cpus", cpus),
        scalar("mem", 100_000),
        scalar("disk", 100_000),
        ports(31_000, 32_000),
        ...agent.reserved,
      ],
    };
  }

  /** Sends a status update from the master, which is not retried. */
  private sendMasterUpdate(
    info: TaskInfo,
    agentId: string,
    state: TaskState,
    overrides: Partial<TaskStatus> = {},
  ): void {
    void this.scheduler?.({ kind: "status", status: { ...this.status(info, agentId, state), ...overrides } });
  }

  private async deliver(task: VirtualTask, to: HandleInput): Promise<void> {
    while (this.scheduler === to && this.agents.get(task.agentId)?.isReachable === true) {
      const [status] = task.updates;
      if (status === undefined) return;
      try {
        await to({ kind: "status", status });
      } catch {
        return;
      }
      if (task.updates[0] === status) task.updates.shift();
    }
  }

  private status({ task_id }: TaskInfo, agentId: string, state: TaskState): TaskStatus {
    this.updates++;
    return { task_id, state, agent_id: { value: agentId }, timestamp: this.clock.wallMs() / SECOND_MS };
  }

  private later(action: () => void): void {
    this.clock.after(this.delayMs(), action);
  }
}

function applyOperation(agent: VirtualAgent, { reserve, unreserve, create, destroy }: OfferOperation): void {
  agent.reserved.push(...(reserve?.resources ?? []));
  for (const volume of create?.volumes ?? []) {
    take(agent, withoutDisk(volume));
    agent.reserved.push(volume);
  }
  for (const volume of destroy?.volumes ?? []) {
    take(agent, volume);
    agent.reserved.push(withoutDisk(volume));
  }
  for (const each of unreserve?.resources ?? []) take(agent, each);
}

export function volumeNamesOf({ container }: TaskInfo): readonly string[] {
  const requests = volumeRequests(container);
  if (!requests.ok) throw new Error(requests.error);
  return requests.value.map(({ name }) => name);
}

function withoutDisk({ disk: _, ...plain }: Resource): Resource {
  return plain;
}

function reservedOf({ resources = [] }: TaskInfo): readonly Resource[] {
  return resources.filter(({ reservations = [] }) => reservations.length > 0);
}

/** @throws if the agent does not have the resource */
function take(agent: VirtualAgent, resource: Resource): void {
  const at = agent.reserved.findIndex((each) => isDeepStrictEqual(each, resource));
  if (at < 0) throw new Error(`there is no ${JSON.stringify(resource)} in ${JSON.stringify(agent.reserved)}`);
  agent.reserved.splice(at, 1);
}
