// A simulated master, agents and store in virtual time, around a Docker core that can crash at any point. It records the
// commands that actually ran.

import type { VolumeInfo } from "../../../../../src/contract/named-volumes.ts";
import type { Offer, TaskInfo, TaskStatus } from "../../../../../src/contract/types.ts";
import { type Accepted, DockerCore } from "../../../../../src/frameworks/docker/core/driver.ts";
import type { Notification, TaskBuilder, Tracked } from "../../../../../src/frameworks/docker/core/model.ts";
import * as operations from "../../../../../src/frameworks/docker/core/operations.ts";
import { forgetLeftover } from "../../../../../src/frameworks/docker/core/removal.ts";
import { containerIdOf } from "../../../../../src/frameworks/docker/core/step.ts";
import { type Entry, parseStore } from "../../../../../src/frameworks/docker/core/store-entries.ts";
import type { ContainerDefinition } from "../../../../../src/frameworks/docker/model.ts";
import type { SchedulerAction, SchedulerInput } from "../../../../../src/frameworks/runtime/core.ts";
import { steadyClock } from "../../../../../src/frameworks/runtime/steady-time.ts";
import type { Restore } from "../../../../../src/frameworks/runtime/survivors.ts";
import { asMillis } from "../../../../../src/kernel/ids.ts";
import { below, chance, seededRandom } from "../../../../../src/kernel/random.ts";
import { isTerminal } from "../../../../../src/kernel/task-states.ts";
import { EventLoop, type Incarnation } from "../../../../../src/testkit/virtual/event-loop.ts";

const SLOTS_PER_AGENT = 40;
const ALLOCATION_INTERVAL_MS = 1_000;

export interface Spec {
  readonly namespace?: string;
  readonly restart?: ContainerDefinition["hostConfig"]["RestartPolicy"]["Name"];
  readonly retries?: number;
  readonly autoRemove?: boolean;
  readonly volumes?: readonly string[];
  /** Without it, the command runs until it is killed. */
  readonly runMs?: number;
  readonly exitCode?: number;
  readonly slots?: number;
  /** The message of a launch that fails. */
  readonly failure?: string;
}

interface ClusterTask {
  readonly agentId: string;
  readonly slots: number;
  status: Pick<TaskStatus, "state" | "message" | "reason">;
}

export class DockerWorld {
  /** The ids of the tasks whose command ran, with their agents. */
  readonly ran: { readonly taskId: string; readonly agentId: string }[] = [];
  readonly violations: string[] = [];
  readonly events: string[] = [];
  readonly calls: SchedulerAction[] = [];
  readonly overdue: Extract<Notification, { kind: "overdue" }>[] = [];
  /** `AGENT/CONTAINER` */
  readonly layers = new Set<string>();
  readonly volumes = new Map<string, string>();
  /** Tasks until their last update is acknowledged. */
  readonly tasks = new Map<string, ClusterTask>();
  readonly offers = new Map<string, { readonly agentId: string; readonly role: string }>();
  readonly agents: Map<string, "up" | "unreachable" | "gone">;
  readonly store = new Map<string, string>();
  /** The roles that are not suppressed. */
  readonly revived = new Set<string>();
  /** The probability that a call is lost. */
  lossRate = 0;
  wallOffsetMs = 0;
  core: DockerCore;

  readonly #loop = new EventLoop();
  readonly #cluster: Incarnation = { name: "cluster", alive: true };
  readonly #random;
  readonly #specs = new Map<string, Spec>();
  /** By `ROLE AGENT`, until when. */
  readonly #filters = new Map<string, number>();
  #process: Incarnation = { name: "process", alive: false };
  #subscription: Incarnation = { name: "subscription", alive: false };
  #offerCount = 0;

  constructor({ seed = 1, agents = 3 } = {}) {
    this.#random = seededRandom(seed);
    this.agents = new Map(Array.from({ length: agents }, (_, at) => [`a${at + 1}`, "up"]));
    this.core = this.failOverFramework();
    this.#tick();
  }

  get nowMs(): number {
    return 1_000_000 + Math.floor(this.#loop.now / 1_000);
  }

  async advance(ms: number): Promise<void> {
    const failures: unknown[] = [];
    const watcher = { before: noop, after: noop, failed: (error: unknown) => failures.push(error) };
    await this.#loop.run(this.#loop.now + ms * 1_000, watcher);
    if (failures.length > 0) throw failures[0];
  }

  /** The container as the store has it. */
  get(id: string): Tracked | undefined {
    return this.stored().containers.find((each) => each.id === id);
  }

  stored() {
    return parseStore([...this.store].map(([key, value]) => ({ key, value })));
  }

  runsOf(id: string): readonly string[] {
    return this.ran.filter(({ taskId }) => containerIdOf(taskId) === id).map(({ agentId }) => agentId);
  }

  create(id: string, spec: Spec = {}): Promise<operations.Progress> {
    this.#specs.set(id, spec);
    const { namespace = "", restart: Name = "no", retries: MaximumRetryCount = 0, autoRemove = false } = spec;
    const hostConfig = { AutoRemove: autoRemove, RestartPolicy: { Name, MaximumRetryCount } };
    const config = { Image: "busybox", Labels: {} };
    const definition = { config, hostConfig, mounts: [] } as unknown as ContainerDefinition;
    const record = { id, namespace, name: id, createdBy: null, definition, endpoints: [] };
    return ignorable(this.core.run((step) => operations.createContainer(step, record)));
  }

  start(id: string): Promise<Accepted> {
    const until = ["started", "failed", "unreachable"] as const;
    return ignorable(
      this.core.request(id, (step, each) => operations.startContainer(step, each, []), { until }),
    );
  }

  run(id: string, spec: Spec = {}): Promise<Accepted> {
    void this.create(id, spec);
    return this.start(id);
  }

  stop(id: string, cause: "stop" | "restart" = "stop"): Promise<Accepted> {
    const request = { cause, signal: 15, graceSeconds: 0 };
    return ignorable(this.core.request(id, (step, each) => operations.stopContainer(step, each, request)));
  }

  createLayer(id: string): Promise<Accepted> {
    return ignorable(this.core.request(id, operations.createLayer));
  }

  remove(id: string, isForced = true): Promise<Accepted> {
    return ignorable(this.core.request(id, (step, each) => operations.remove(step, each, isForced)));
  }

  /** A write in progress may or may not be persisted. */
  failOverFramework(restore?: Restore): DockerCore {
    this.#process.alive = false;
    const process: Incarnation = { name: "process", alive: true };
    this.#process = process;
    const clock = {
      wallMs: () => asMillis(this.nowMs + this.wallOffsetMs),
      monotonicMs: () => asMillis(this.nowMs),
      after: (delayMs: number, action: () => void) => {
        const event = this.#loop.schedule(delayMs * 1_000, process, action);
        return { cancel: () => this.#loop.cancel(event) };
      },
    };
    const ports = {
      ...{ clock: steadyClock(clock, this.nowMs), random: this.#random, builder: this.#builder() },
      ...(restore && { restore }),
      persist: (groups: readonly (readonly Entry[])[]) => this.#persist(groups.flat(), process),
      send: (action: SchedulerAction) => (process.alive ? this.#receive(action) : undefined),
      notify: (notification: Notification) =>
        process.alive ? this.#onNotification(notification) : undefined,
    };
    this.core = new DockerCore(ports, this.stored());
    this.revived.clear();
    this.failOverMaster();
    return this.core;
  }

  /** Calls and events in flight are lost, and offers become invalid. */
  failOverMaster(): void {
    this.#subscription.alive = false;
    const subscription: Incarnation = { name: "subscription", alive: false };
    this.#subscription = subscription;
    this.offers.clear();
    this.#handle({ kind: "disconnected" });
    this.#later(50, this.#process, () => {
      subscription.alive = subscription === this.#subscription;
      if (subscription.alive) this.#handle({ kind: "subscribed", frameworkId: "F" });
    });
  }

  setAgent(agentId: string, state: "up" | "unreachable" | "gone"): void {
    if (this.agents.get(agentId) === "gone") return;
    this.agents.set(agentId, state);
    for (const [id, offer] of this.offers) if (offer.agentId === agentId) this.offers.delete(id);
    for (const layer of this.layers)
      if (state === "gone" && layer.startsWith(`${agentId}/`)) this.layers.delete(layer);
    for (const [taskId, task] of this.tasks) {
      if (task.agentId !== agentId) continue;
      if (state === "gone") this.tasks.delete(taskId);
      this.#reconcile(taskId, agentId);
    }
  }

  reboot(agentId: string): void {
    const status = { state: "TASK_FAILED", reason: "REASON_EXECUTOR_TERMINATED" } as const;
    for (const [taskId, task] of this.tasks) if (task.agentId === agentId) this.#setStatus(taskId, status);
  }

  #builder(): TaskBuilder {
    return {
      volumesOf: ({ id }) =>
        (this.#specs.get(id)?.volumes ?? []).map((name) => ({ name, containerPath: "/v" })),
      demandOf: () => ({ resources: { cpus: 1 } }),
      place: (container, { offer, resources, taskId, isLayerOnly }) => {
        const left = (resources[0]?.scalar?.value ?? 0) - (this.#specs.get(container.id)?.slots ?? 1);
        if (left < 0) return { kind: "rejected" };
        const name = isLayerOnly ? "layer-only" : container.layerAgentId === undefined ? "first" : "again";
        return {
          kind: "placed",
          task: { name, task_id: { value: taskId }, agent_id: offer.agent_id },
          remaining: resourcesOf(left),
        };
      },
    };
  }

  #onNotification(notification: Notification): void {
    if (notification.kind === "event")
      this.events.push(`${notification.event.action} ${notification.event.id}`);
    else if (notification.kind === "overdue") this.overdue.push(notification);
    else if (notification.kind === "orphaned-layer")
      this.#removeLayer(notification.leftover.id, notification.leftover.agentId);
  }

  #removeLayer(id: string, agentId: string): void {
    if (this.agents.get(agentId) === "unreachable") {
      this.#later(5_000, this.#process, () => this.#removeLayer(id, agentId));
      return;
    }
    this.layers.delete(`${agentId}/${id}`);
    this.core.run((step) => forgetLeftover(step, id)).catch(noop);
  }

  #later(ms: number, incarnation: Incarnation, action: () => void): void {
    this.#loop.schedule(ms * 1_000, incarnation, action);
  }

  #handle(input: SchedulerInput, onHandled: () => void = noop): void {
    this.core.handle(input).then(onHandled, noop);
  }

  #persist(entries: readonly Entry[], process: Incarnation): Promise<void> {
    return new Promise((resolve) => {
      this.#later(below(this.#random, 10), process, () => {
        for (const [key, value] of entries)
          if (value === undefined) this.store.delete(key);
          else this.store.set(key, JSON.stringify(value));
        this.#later(below(this.#random, 10), process, resolve);
      });
    });
  }

  /** Calls can overtake each other, except those that control offers, which the SDK orders. */
  #receive(action: SchedulerAction): void {
    this.calls.push(action);
    if (!this.#subscription.alive || chance(this.#random, this.lossRate)) return;
    const isOrdered = ["revive", "suppress", "decline"].includes(action.kind);
    this.#later(isOrdered ? 2 : below(this.#random, 10), this.#subscription, () => this.#onCall(action));
  }

  #onCall(action: SchedulerAction): void {
    if (action.kind === "revive") {
      for (const role of action.roles) this.revived.add(role);
      for (const key of this.#filters.keys())
        if (action.roles.includes(key.split(" ")[0] ?? "")) this.#filters.delete(key);
      this.#allocateSoon();
    } else if (action.kind === "suppress") for (const role of action.roles) this.revived.delete(role);
    else if (action.kind === "decline")
      for (const id of action.offerIds) this.#decline(id, action.refuseSeconds);
    else if (action.kind === "accept") this.#accept(action);
    else if (action.kind === "kill") this.#kill(action.taskId);
    else if (action.kind === "reconcile") {
      const tasks =
        action.tasks.length > 0
          ? action.tasks
          : [...this.tasks].map(([taskId, { agentId }]) => ({ taskId, agentId }));
      for (const { taskId, agentId = "" } of tasks) this.#reconcile(taskId, agentId);
    }
  }

  #decline(offerId: string, refuseSeconds: number): void {
    const offer = this.offers.get(offerId);
    this.offers.delete(offerId);
    if (offer !== undefined)
      this.#filters.set(`${offer.role} ${offer.agentId}`, this.nowMs + refuseSeconds * 1_000);
  }

  #accept({
    offerIds: [offerId = ""],
    operations: [launch],
  }: Extract<SchedulerAction, { kind: "accept" }>): void {
    const isValid = this.offers.delete(offerId);
    for (const task of launch?.launch?.task_infos ?? []) {
      if (isValid) this.#launch(task);
      else
        this.#send(task.task_id.value, task.agent_id.value, {
          state: "TASK_DROPPED",
          reason: "REASON_INVALID_OFFERS",
        });
    }
    this.#allocateSoon();
  }

  #launch({ name, task_id: { value: taskId }, agent_id: { value: agentId } }: TaskInfo): void {
    const id = containerIdOf(taskId);
    const { volumes = [], runMs, exitCode = 0, slots = 1, failure } = this.#specs.get(id) ?? {};
    const stored = this.get(id)?.task?.id ?? this.stored().leftovers.find((each) => each.id === id)?.taskId;
    if (stored !== taskId) this.violations.push(`${taskId} was launched but not persisted`);
    if (
      [...this.tasks].some(([other, { status }]) => containerIdOf(other) === id && !isTerminal(status.state))
    )
      this.violations.push(`${id} has two tasks`);
    if (name === "again" && !this.layers.has(`${agentId}/${id}`))
      this.violations.push(`${id} has no layer on ${agentId}`);
    this.tasks.set(taskId, { agentId, slots, status: { state: "TASK_STAGING" } });
    this.layers.add(`${agentId}/${id}`);
    for (const volume of volumes) {
      if ((this.volumes.get(volume) ?? agentId) !== agentId)
        this.violations.push(`${volume} is not on ${agentId}`);
      this.volumes.set(volume, agentId);
    }
    this.#later(10, this.#cluster, () => {
      if (this.tasks.get(taskId)?.status.state !== "TASK_STAGING") return;
      if (name === "layer-only") this.#setStatus(taskId, { state: "TASK_FINISHED" });
      else if (failure !== undefined)
        this.#setStatus(taskId, {
          state: "TASK_FAILED",
          reason: "REASON_CONTAINER_LAUNCH_FAILED",
          message: failure,
        });
      else {
        this.ran.push({ taskId, agentId });
        this.#setStatus(taskId, { state: "TASK_RUNNING" });
        const exit = {
          state: exitCode === 0 ? "TASK_FINISHED" : "TASK_FAILED",
          message: `Command exited with status ${exitCode}`,
        } as const;
        if (runMs !== undefined) this.#later(runMs, this.#cluster, () => this.#setStatus(taskId, exit));
      }
    });
  }

  #kill(taskId: string): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || this.agents.get(task.agentId) !== "up") return;
    const isRunning = task.status.state === "TASK_RUNNING";
    this.#setStatus(taskId, {
      state: "TASK_KILLED",
      message: isRunning ? "Command terminated with signal Killed" : "Killed during launch",
    });
  }

  #setStatus(taskId: string, status: ClusterTask["status"]): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || isTerminal(task.status.state)) return;
    task.status = status;
    if (isTerminal(status.state)) this.#allocateSoon();
    this.#deliver(taskId, task, status);
  }

  /** An agent repeats its latest update until it is acknowledged. */
  #deliver(taskId: string, task: ClusterTask, status: ClusterTask["status"]): void {
    if (this.tasks.get(taskId)?.status !== status) return;
    const retry = this.#loop.schedule(2_000_000, this.#cluster, () => this.#deliver(taskId, task, status));
    if (this.agents.get(task.agentId) !== "up") return;
    this.#send(taskId, task.agentId, status, () => {
      this.#loop.cancel(retry);
      if (isTerminal(status.state)) this.tasks.delete(taskId);
    });
  }

  #reconcile(taskId: string, agentId: string): void {
    const agent = this.agents.get(agentId);
    const known = this.tasks.get(taskId)?.status ?? { state: "TASK_GONE" };
    const status =
      agent === "up"
        ? known
        : ({ state: agent === "gone" ? "TASK_GONE_BY_OPERATOR" : "TASK_UNREACHABLE" } as const);
    this.#send(taskId, agentId, { reason: "REASON_RECONCILIATION", ...status });
  }

  /** The subscription delivers in order, and loses events only when it ends. */
  #send(taskId: string, agentId: string, fields: ClusterTask["status"], onHandled: () => void = noop): void {
    const status = { task_id: { value: taskId }, agent_id: { value: agentId }, ...fields };
    if (this.#subscription.alive)
      this.#later(2, this.#subscription, () => this.#handle({ kind: "status", status }, onHandled));
  }

  #tick(): void {
    this.#allocate();
    this.#later(ALLOCATION_INTERVAL_MS, this.#cluster, () => this.#tick());
  }

  #allocateSoon(): void {
    this.#later(20, this.#cluster, () => this.#allocate());
  }

  #allocate(): void {
    if (!this.#subscription.alive) return;
    const offers = [...this.agents].flatMap(([agentId, state]): Offer[] => {
      const role = [...this.revived].find(
        (each) => (this.#filters.get(`${each} ${agentId}`) ?? 0) <= this.nowMs,
      );
      const isOffered = [...this.offers.values()].some((offer) => offer.agentId === agentId);
      if (state !== "up" || role === undefined || isOffered) return [];
      const live = [...this.tasks.values()].filter(
        (task) => task.agentId === agentId && !isTerminal(task.status.state),
      );
      const id = `o${++this.#offerCount}`;
      this.offers.set(id, { agentId, role });
      const resources = resourcesOf(live.reduce((free, { slots }) => free - slots, SLOTS_PER_AGENT));
      return [
        {
          id: { value: id },
          framework_id: { value: "F" },
          agent_id: { value: agentId },
          hostname: agentId,
          allocation_info: { role },
          resources,
        },
      ];
    });
    const volumes = [...this.volumes].map(
      ([name, agentId]) => ({ name, agentId, hostname: agentId }) as VolumeInfo,
    );
    const input = { kind: "offers", offers, volumes: { volumes, unsupportedAgents: [] } } as const;
    if (offers.length > 0) this.#later(2, this.#subscription, () => this.#handle(input));
  }
}

function resourcesOf(slots: number) {
  const scalar = (name: string, value: number) => ({ name, type: "SCALAR", scalar: { value } }) as const;
  return [scalar("cpus", slots), scalar("disk", 10_000)];
}

function ignorable<Value>(promise: Promise<Value>): Promise<Value> {
  promise.catch(noop);
  return promise;
}

function noop(): undefined {
  return undefined;
}
