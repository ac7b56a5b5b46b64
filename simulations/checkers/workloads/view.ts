// What a user can see of the cluster: its agents, its tasks and the definitions that they belong to.
import { taskInfoOf } from "../../../src/contract/codec/encoded.ts";
import type { AgentId } from "../../../src/kernel/ids.ts";
import type { Event, TaskLaunched } from "../../../src/state/events.ts";
import { findMaintenance } from "../../../src/state/machines.ts";
import type { ClusterState, DrainConfig, Task } from "../../../src/state/model.ts";
import type { TaskProbes } from "../../../src/testkit/task-probes.ts";
import type { EventLoop } from "../../../src/testkit/virtual/event-loop.ts";
import {
  findMarker,
  idOf,
  markerOf,
  nameOf,
  type UserObject,
  type Work,
} from "../../actors/users/objects.ts";
import type { Host } from "../../worlds/workloads/agents.ts";
import type { WorkloadsOptions } from "../../worlds/workloads/options.ts";
import { LogReplica } from "../log-replica.ts";
import { liveTasks } from "../preemption/usage.ts";
import { Canaries } from "./canaries.ts";
import { Changes } from "./changes.ts";
import { HealthyVersions } from "./healthy-versions.ts";
import type { Launch, SeenAgent, SeenTask } from "./seen.ts";
import { SITUATIONS, type Situation } from "./situations.ts";

export class ClusterView {
  readonly replica = new LogReplica();
  readonly changes = new Changes(() => this.nowMs);
  readonly healthyVersions: HealthyVersions = new HealthyVersions(this);
  readonly canaries: Canaries = new Canaries(this);
  readonly situations = Object.fromEntries(SITUATIONS.map((name) => [name, 0])) as Record<Situation, number>;
  readonly options: WorkloadsOptions;
  /** The containers as they are, which the masters may not know yet. */
  readonly probes: TaskProbes;
  readonly #loop: EventLoop;
  /** By marker. */
  readonly #works = new Map<string, Work>();
  /** By task id. */
  readonly #launches = new Map<string, Launch>();
  readonly #drains = new Map<string, "waiting" | "forced">();
  readonly #latest = new Map<
    Work | undefined,
    { readonly atMs: number; readonly hostname: string | undefined }
  >();

  constructor(options: WorkloadsOptions, loop: EventLoop, probes: TaskProbes) {
    this.probes = probes;
    this.options = options;
    this.#loop = loop;
  }

  get state(): ClusterState {
    return this.replica.state;
  }

  get nowMs(): number {
    return Math.floor(this.#loop.now / 1_000);
  }

  note(situation: Situation, times = 1): void {
    this.situations[situation] += times;
  }

  define(work: Work): Work {
    this.#works.set(markerOf(work), work);
    return work;
  }

  /** Every version that a user has defined. */
  works(): readonly Work[] {
    return [...this.#works.values()];
  }

  observe(event: Event): void {
    if (event.kind === "TaskLaunched") this.#launched(event);
    if (event.kind === "AgentReactivated" && event.cancelsDrain) this.note("a drain is canceled");
    if (event.kind === "AgentDrainStarted") this.#drained(event.agentId, event.config);
  }

  /** The operator moves no volumes, as with `--keep-volumes`, which stops their tasks. */
  #drained(agentId: AgentId, { waits, isForced }: DrainConfig): void {
    if (isForced) this.note("a waiting drain is forced");
    for (const { id } of liveTasks(this.state).filter((task) => task.agentId === agentId))
      if (this.#drains.get(id) !== "forced")
        this.#drains.set(id, waits && !this.workOf(id)?.hasVolume ? "waiting" : "forced");
  }

  /** The strictest drain that the task has met. A cancellation may come too late for it. */
  drainOf(taskId: string): "waiting" | "forced" | undefined {
    return this.#drains.get(taskId);
  }

  #launched({ taskId, role, wire, agentId }: TaskLaunched): void {
    const work =
      this.workIn(taskInfoOf(wire, role).command) ?? this.#works.get(`<group:/${taskId.split(".")[0]}#0>`);
    this.#launches.set(taskId, { work, launchedMs: this.nowMs });
    this.#latest.set(work, { atMs: this.nowMs, hostname: this.agent(agentId)?.hostname });
  }

  /** Finds the definition whose marker is somewhere in the value. */
  workIn(value: unknown): Work | undefined {
    return this.#works.get(findMarker(JSON.stringify(value ?? null))?.marker ?? "");
  }

  workOf(taskId: string): Work | undefined {
    return this.#launches.get(taskId)?.work;
  }

  /** Finds the object of a row in `tepui queue`. */
  objectNamed({ name, role }: { readonly name: string; readonly role: string }): UserObject | undefined {
    return [...this.#works.values()].find(
      (work) =>
        work.role === role && (work.kind === "container" ? name.endsWith(work.name) : nameOf(work) === name),
    );
  }

  lastHostOf(work: Work): string | undefined {
    return this.#latest.get(work)?.hostname;
  }

  lastLaunchMsOf(work: Work): number {
    return this.#latest.get(work)?.atMs ?? 0;
  }

  tasks(): readonly SeenTask[] {
    return liveTasks(this.state).map((task) => this.#see(task));
  }

  /** Undefined if the task has ended. */
  task(taskId: string): SeenTask | undefined {
    const task = liveTasks(this.state).find(({ id }) => id === taskId);
    return task && this.#see(task);
  }

  /** The tasks of all its versions. */
  tasksOf(object: UserObject): readonly SeenTask[] {
    return liveTasks(this.state)
      .filter(({ id }) => isSame(this.workOf(id), object))
      .map((task) => this.#see(task));
  }

  servingOf(object: UserObject): readonly SeenTask[] {
    return this.tasksOf(object).filter(isServing);
  }

  agents(): readonly SeenAgent[] {
    return [...this.state.agents.keys()].flatMap((id) => this.agent(id) ?? []);
  }

  agent(id: AgentId): SeenAgent | undefined {
    const { spec, connection, deactivation } = this.state.agents.get(id) ?? {};
    if (spec === undefined) return undefined;
    const window = findMaintenance(this.state, spec)?.unavailability;
    const elapsedNs = this.state.wall * 1e6 - Number(window?.start ?? Infinity);
    return {
      id,
      hostname: spec.hostname,
      isConnected: connection?.kind === "connected",
      isDeactivated: deactivation !== undefined,
      isDraining: deactivation?.drain != null,
      hasWaitingDrain: deactivation?.drain?.waits === true,
      hasMaintenance: window !== undefined,
      isInMaintenance: elapsedNs >= 0 && elapsedNs < Number(window?.duration ?? Infinity),
      ...(this.options.hosts[spec.hostname] as Host),
    };
  }

  #see(task: Task): SeenTask {
    const { work, launchedMs = 0 } = this.#launches.get(task.id) ?? {};
    return { work, launchedMs, ...task };
  }
}

export function isServing({ state, kill, work }: SeenTask): boolean {
  return state === "TASK_RUNNING" && kill === null && work?.defect === undefined;
}

export function isSame(one: UserObject | undefined, other: UserObject | undefined): boolean {
  return one !== undefined && one.name === other?.name && idOf(one) === idOf(other);
}
