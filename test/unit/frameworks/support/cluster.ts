// A cluster for the tests of one framework's core: the master's real state machine and allocator in memory, and scripted
// agents. It throws if the master refuses a task or an offer operation as invalid.
import { resourcesToWire } from "../../../../src/api/convert/resources.ts";
import { hexOf } from "../../../../src/api/convert/uuids.ts";
import { volumeInfo } from "../../../../src/api/endpoints/tepui/volumes.ts";
import { VOLUME_SIZE_MB_DEFAULT, type VolumeListing } from "../../../../src/contract/named-volumes.ts";
import type { Resource, TaskState, TaskStatus } from "../../../../src/contract/types.ts";
import type {
  ExecutorInput,
  SchedulerAction,
  SchedulerInput,
} from "../../../../src/frameworks/runtime/core.ts";
import {
  asId,
  asMillis,
  type FrameworkId,
  type RoleName,
  type StreamId,
} from "../../../../src/kernel/ids.ts";
import type { Clock, Timer } from "../../../../src/kernel/ports.ts";
import { isTerminal } from "../../../../src/kernel/task-states.ts";
import { triggersAllocation } from "../../../../src/master/leader/allocation-triggers.ts";
import { ALLOCATION_GAP_MS } from "../../../../src/master/limits.ts";
import { agentTotal } from "../../../../src/state/agent-resources.ts";
import type { Command } from "../../../../src/state/commands.ts";
import { hasExpired } from "../../../../src/state/decide/deadlines.ts";
import type { Effect } from "../../../../src/state/effects.ts";
import type { Event } from "../../../../src/state/events.ts";
import type { ClusterState } from "../../../../src/state/model.ts";
import { LocalMaster } from "../../api/support/local-master.ts";
import { CallArrivals } from "./call-arrivals.ts";
import { commandOf, inputOf, specOf } from "./scheduler-protocol.ts";
import { type AgentOptions, type AgentTask, FRAMEWORK_ID, ScriptedAgent } from "./scripted-agent.ts";

const frameworkId = asId<FrameworkId>(FRAMEWORK_ID);

export interface Subscriber {
  /** Offers are suppressed at first. */
  readonly roles: readonly string[];
  /** A status update is acknowledged when the result resolves. */
  handle(input: SchedulerInput): Promise<void>;
  handleExecutor?(input: ExecutorInput): void;
}

export class TestCluster {
  readonly agents = new Map<string, ScriptedAgent>();
  /** Every task that has reached an agent. */
  readonly tasks = new Map<string, AgentTask>();
  /** Every call that was sent, even if it was lost. */
  readonly calls: SchedulerAction[] = [];
  /** The agent of each inverse offer. */
  readonly inverseOffers = new Map<string, string>();
  /** The latency of a call. */
  delayMs: () => number = () => 10;
  /** Selects the calls to drop, when they arrive. */
  isLost: (action: SchedulerAction) => boolean = () => false;
  /** Selects the status updates that are acknowledged but never reach the core. */
  isUpdateLost: (status: TaskStatus) => boolean = () => false;
  /** A stale list of volumes is empty, like one that was read before their creation. */
  volumeListing: "current" | "stale" | "missing" = "current";
  onLaunch: (task: AgentTask) => void = () => undefined;
  onKill: (task: AgentTask) => void = ({ id }) => this.setTaskState(id, "TASK_KILLED");

  readonly #clock: Clock;
  readonly #master: LocalMaster;
  /** The effects of a command are delivered before the next command is decided. */
  readonly #queue: Command[] = [];
  #subscription: (Subscriber & { readonly streamId: StreamId }) | undefined;
  #streams = 0;
  #conversions = 0;
  #allocation: Timer | undefined;
  #arrivals = new CallArrivals();

  constructor(clock: Clock) {
    this.#clock = clock;
    // Timers may fire between two milliseconds, but the cluster clock has no fractions.
    const wallMs = () => asMillis(Math.floor(clock.wallMs()));
    this.#master = new LocalMaster({
      wallMs,
      monotonicMs: wallMs,
      after: (ms, action) => clock.after(ms, action),
    });
    this.#master.domain = undefined;
    this.#master.network = { range: "10.240.0.0/12", virtualRange: "198.18.0.0/15" };
    this.#master.agentReconnectMs = 0;
    this.#master.afterEvent = (event) => this.#afterEvent(event);
    this.#master.attach({ deliver: (effect) => this.#deliver(effect), onLeading: noop, onNotLeading: noop });
    this.#master.winLeadership();
    this.#allocateRegularly();
  }

  get state(): ClusterState {
    return this.#master.state();
  }

  /** The roles that are not suppressed. */
  get revivedRoles(): readonly string[] {
    const framework = this.state.frameworks.get(frameworkId);
    return framework?.spec.roles.filter((role) => !framework.suppressedRoles.includes(role)) ?? [];
  }

  /** Replaces the previous subscription, whose calls in flight are lost. */
  subscribe(subscriber: Subscriber): void {
    const { roles } = subscriber;
    const streamId = asId<StreamId>(`stream-${++this.#streams}`);
    this.unsubscribe();
    this.#subscription = { ...subscriber, streamId };
    const suppressedRoles = roles.map((role) => asId<RoleName>(role));
    this.submit({ kind: "subscribe", frameworkId, streamId, spec: specOf(roles), suppressedRoles });
  }

  unsubscribe(): void {
    const streamId = this.#subscription?.streamId;
    this.#subscription = undefined;
    this.#arrivals = new CallArrivals();
    if (streamId !== undefined) this.submit({ kind: "disconnect-framework", frameworkId, streamId });
  }

  /** Ends the subscription. */
  failOverMaster(): void {
    this.#subscription = undefined;
    this.#master.winLeadership();
    for (const agent of this.agents.values()) if (agent.status === "up") agent.register();
  }

  send(action: SchedulerAction): void {
    const [subscription, now] = [this.#subscription, this.#clock.monotonicMs()];
    this.calls.push(action);
    if (subscription === undefined) return;
    const at = this.#arrivals.add(action, now + this.delayMs());
    this.#clock.after(at - now, () => {
      if (this.#subscription === subscription && !this.isLost(action)) this.#onCall(action);
    });
  }

  /** Declines the outstanding offers on the core's behalf. */
  returnOffers(): void {
    const offerIds = [...this.state.offers.keys()];
    if (offerIds.length > 0) this.submit({ kind: "decline", frameworkId, offerIds, refuseMs: 0 });
  }

  /** @throws if the master rejects the command */
  submit(command: Command): void {
    if (this.#queue.push(command) > 1) return;
    for (const next of this.#queue) {
      const outcome = this.#master.execute(next);
      if (outcome.kind === "rejected")
        throw new Error(`${next.kind} was rejected: ${outcome.rejection.message}`);
    }
    this.#queue.length = 0;
  }

  addAgent(id: string, options: AgentOptions): void {
    const agent = new ScriptedAgent(id, options, {
      clock: this.#clock,
      submit: (command) => this.submit(command),
      onKill: (task) => this.onKill(task),
      onLaunch: (task) => {
        if (this.tasks.has(task.id)) throw new Error(`${task.id} was launched twice`);
        this.tasks.set(task.id, task);
        this.onLaunch(task);
      },
    });
    this.agents.set(id, agent);
    agent.register();
  }

  /** Restarts the agent with other options. */
  reconfigure(agentId: string, options: Partial<AgentOptions>): void {
    const agent = this.#agent(agentId);
    agent.options = { ...agent.options, ...options };
    agent.register();
  }

  /** The master marks the agent unreachable at once. */
  disconnectAgent(agentId: string): void {
    if (this.#agent(agentId).status !== "up") return;
    this.#agent(agentId).disconnect();
    this.submit({ kind: "expire" });
  }

  reconnectAgent(agentId: string): void {
    if (this.#agent(agentId).status === "unreachable") this.#agent(agentId).register();
  }

  markGone(agentId: string): void {
    if (this.#agent(agentId).status === "gone") return;
    this.#agent(agentId).shutDown();
    this.submit({ kind: "mark-agent-gone", agentId: asId(agentId) });
  }

  /** The agent announces the drain, and leaves it to the framework to kill its tasks. */
  drain(agentId: string): void {
    this.submit({
      kind: "drain-agent",
      agentId: asId(agentId),
      config: { maxGraceNanos: null, markGone: false },
    });
  }

  deactivate(agentId: string): void {
    this.submit({ kind: "deactivate-agent", agentId: asId(agentId) });
  }

  reactivate(agentId: string): void {
    this.submit({ kind: "reactivate-agent", agentId: asId(agentId) });
  }

  /** Replaces the maintenance schedule. */
  scheduleMaintenance(agentIds: readonly string[]): void {
    const machines = agentIds.map((id) => ({ hostname: this.#agent(id).hostname }));
    const unavailability = { start: BigInt(this.#clock.wallMs()) * 1_000_000n, duration: null };
    this.submit({
      kind: "update-maintenance-schedule",
      windows: machines.length > 0 ? [{ machines, unavailability }] : [],
    });
  }

  createVolume(name: string, agentId: string): void {
    this.submit({
      kind: "create-volume",
      owner: "",
      name,
      sizeMb: VOLUME_SIZE_MB_DEFAULT,
      agentId: asId(agentId),
    });
  }

  /** The reserved resources of one agent or of all, whether or not tasks use them. */
  reserved(agentId?: string): readonly Resource[] {
    const agents = [...this.state.agents.values()].filter(({ id }) => id === (agentId ?? id));
    const resources = agents.flatMap((agent) => resourcesToWire(agentTotal(agent), "refined", null));
    return resources.filter(({ reservations = [] }) => reservations.length > 0);
  }

  killCauses(): readonly string[] {
    return this.calls.flatMap((call) => (call.kind === "kill" ? call.reason.cause : []));
  }

  /** The tasks that are not terminal, including those on unreachable agents. */
  alive(agentId?: string): readonly AgentTask[] {
    return [...this.tasks.values()].filter(
      (task) => !isTerminal(task.state) && task.agentId === (agentId ?? task.agentId),
    );
  }

  /** Does nothing if the task is unknown or terminal. */
  setTaskState(taskId: string, state: TaskState, fields: Partial<TaskStatus> = {}): void {
    const task = this.tasks.get(taskId);
    if (task !== undefined) this.#agent(task.agentId).report(task, state, fields);
  }

  #agent(id: string): ScriptedAgent {
    const agent = this.agents.get(id);
    if (agent === undefined) throw new Error(`there is no agent ${id}`);
    return agent;
  }

  #onCall(action: SchedulerAction): void {
    const { frameworks, offers } = this.state;
    const framework = frameworks.get(frameworkId);
    const command = framework && commandOf(action, framework, this.state);
    if (command == null) return;
    const isValid = command.kind === "accept" && command.offerIds.every((id) => offers.has(id));
    const expected =
      this.#conversions + (isValid ? command.operations.filter(({ kind }) => kind === "convert").length : 0);
    this.submit(command);
    if (this.#conversions < expected)
      throw new Error(`the master dropped an operation: ${JSON.stringify(action)}`);
  }

  #afterEvent(event: Event): void {
    if (event.kind === "AgentResourcesConverted") this.#conversions++;
    if (this.#allocation !== undefined || !triggersAllocation(event)) return;
    this.#allocation = this.#clock.after(ALLOCATION_GAP_MS, () => {
      this.#allocation = undefined;
      this.#allocate();
    });
  }

  #allocateRegularly(): void {
    this.#clock.after(this.state.policy.allocationIntervalMs, () => {
      this.#allocateRegularly();
      this.#allocate();
    });
  }

  #allocate(): void {
    if (hasExpired(this.state, this.#master.now())) this.submit({ kind: "expire" });
    if (this.revivedRoles.length > 0) this.submit({ kind: "allocate" });
  }

  #deliver(effect: Effect): void {
    if (effect.to === "agent") this.agents.get(effect.agentId)?.receive(effect.message);
    if (effect.to !== "framework" || this.#subscription === undefined) return;
    const { event } = effect;
    if (event.kind === "inverse-offers")
      for (const each of event.offers) this.inverseOffers.set(each.offerId, each.agentId);
    const input =
      event.kind === "subscribed" ? ({ kind: "subscribed", frameworkId } as const) : inputOf(event);
    if (input === undefined) return;
    const { handle, handleExecutor } = this.#subscription;
    if (input.kind === "status") this.#onStatus(input.status, this.#subscription);
    else if (input.kind === "offers") handle({ ...input, ...this.#volumes() }).catch(noop);
    else if (
      input.kind === "message" ||
      input.kind === "executor-terminated" ||
      input.kind === "agent-removed"
    )
      handleExecutor?.(input);
    else handle(input).catch(noop);
  }

  #onStatus(status: TaskStatus, subscription: Subscriber): void {
    const { task_id, agent_id, state, source, message, uuid } = status;
    if (state === "TASK_ERROR" && source === "SOURCE_MASTER")
      throw new Error(`${task_id.value} is invalid: ${message}`);
    const handled = this.isUpdateLost(status)
      ? Promise.resolve()
      : subscription.handle({ kind: "status", status });
    handled.then(() => {
      if (uuid === undefined || this.#subscription !== subscription) return;
      const [agentId = "", taskId] = [agent_id?.value, task_id.value];
      this.submit({
        kind: "acknowledge",
        frameworkId,
        agentId: asId(agentId),
        taskId: asId(taskId),
        uuid: hexOf(uuid),
      });
    }, noop);
  }

  #volumes(): { readonly volumes?: VolumeListing } {
    if (this.volumeListing === "missing") return {};
    const listed = this.volumeListing === "stale" ? [] : [...this.state.namedVolumes.values()];
    return {
      volumes: {
        volumes: listed.map((each) => volumeInfo(this.state, each, undefined)),
        unsupportedAgents: [],
      },
    };
  }
}

function noop(): undefined {
  return undefined;
}
