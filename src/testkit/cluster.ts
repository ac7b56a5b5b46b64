// Implements the `Cluster` handle that a test receives.

import type { MasterResponseGetState } from "../contract/types.ts";
import { describeEvent } from "../debugger/index.ts";
import { poolInfo } from "../explain/cluster/pools.ts";
import type { PoolInfo } from "../kernel/agents/pools.ts";
import { releasesOf, removeApplication, rollBackApplication } from "./built-ins/applications.ts";
import { applyFile, suggestCeph } from "./built-ins/apply.ts";
import { endCanaries, startJob } from "./built-ins/requests.ts";
import { setSecret } from "./built-ins/secrets.ts";
import type {
  ApplyOptions,
  ApplyResult,
  JobParameters,
  JobView,
  QueueView,
  Release,
  ServiceView,
  VolumeView,
} from "./built-ins/types.ts";
import { WorkloadViews } from "./built-ins/views.ts";
import { durationToMs, formatVirtualDuration } from "./durations.ts";
import type { FaultyCluster } from "./faults/injector.ts";
import { planAimedFaults, planFaults } from "./faults/plan.ts";
import { FaultSchedule, type StartedFault } from "./faults/schedule.ts";
import { Invariants } from "./invariants.ts";
import { committedEvents } from "./master-log.ts";
import { checkOptions, suggest } from "./options.ts";
import type {
  AgentView,
  Cluster,
  ContainerView,
  Duration,
  Fault,
  FrameworkView,
  OfferView,
  RunOptions,
  SimulatedConnection,
  TaskView,
  UntilOptions,
} from "./types.ts";
import {
  agentViews,
  frameworkViews,
  matching,
  offerViews,
  taskViews,
  toContainerView,
  toGetStateResponse,
} from "./views.ts";
import type { ClusterWorld } from "./world.ts";

/** A fault that was injected, with the position that identifies it during shrinking. */
export interface InjectedFault extends StartedFault {
  /** The call of `run` or `until` that planned it, counted from 1. */
  readonly run: number;
  /** Position in that run's plan. */
  readonly number: number;
}

export interface SimulatedClusterOptions {
  readonly world: ClusterWorld;
  readonly seed: string;
  readonly aimsFaults: boolean;
  /** Selects the planned faults to inject. @param run counted from 1 @param number position in that run's plan */
  readonly shouldInject: (run: number, number: number) => boolean;
}

/** Name of the process that runs the test and the schedulers that it creates directly. */
export const TEST = "test";
const SCHEDULER = "scheduler";
const UNTIL_TIMEOUT_MS = 600_000;
const POLL_INTERVAL_MS = 100;

export class SimulatedCluster implements Cluster {
  readonly seed: string;
  /** In order of injection. */
  readonly faults: InjectedFault[] = [];
  /** Whether this run has reached each situation of `sometimes`. */
  readonly situations = new Map<string, boolean>();
  readonly schedule: FaultSchedule;
  readonly invariants: Invariants;
  readonly #workloads: WorkloadViews;
  readonly #world: ClusterWorld;
  readonly #shouldInject: SimulatedClusterOptions["shouldInject"];
  readonly #starts = new Map<string, (connection: SimulatedConnection) => unknown>();
  readonly #startedAtUs: number;
  readonly #aimsFaults: boolean;
  #runs = 0;

  constructor({ world, seed, aimsFaults, shouldInject }: SimulatedClusterOptions) {
    this.#aimsFaults = aimsFaults;
    this.seed = seed;
    this.#world = world;
    this.#shouldInject = shouldInject;
    this.#startedAtUs = world.loop.now;
    this.#workloads = new WorkloadViews(world);
    this.invariants = new Invariants(world, this.#workloads, () => this.now());
    const cluster: FaultyCluster = {
      world,
      schedulers: () => this.#schedulers(),
      killScheduler: (name) => this.#killScheduler(name),
    };
    this.schedule = new FaultSchedule(cluster, seed);
  }

  async apply(file: string | URL | object, options: ApplyOptions = {}): Promise<ApplyResult> {
    checkOptions("cluster.apply()", options);
    return await applyFile(this.#world, file, options).catch(suggestCeph);
  }

  releases(application: string): Promise<readonly Release[]> {
    return releasesOf(this.#world, application);
  }

  rollbackApplication(application: string, to?: number): Promise<void> {
    return rollBackApplication(this.#world, application, to);
  }

  async removeApplication(application: string, options: { readonly volumes?: boolean } = {}): Promise<void> {
    checkOptions("cluster.removeApplication()", options);
    await removeApplication(this.#world, application, options.volumes === true);
  }

  async promote(name: string): Promise<void> {
    await endCanaries(this.#world, this.service(name).path, "promote");
  }

  async setSecret(name: string, value: string, options: { readonly restart?: boolean } = {}): Promise<void> {
    await setSecret(this.#world, name, value, options.restart === true);
  }

  async rollback(name: string): Promise<void> {
    await endCanaries(this.#world, this.service(name).path, "rollback");
  }

  async startJob(name: string, parameters: JobParameters = {}): Promise<string> {
    checkOptions("cluster.startJob()", parameters);
    return await startJob(this.#world, this.job(name).path, parameters);
  }

  always(condition: () => unknown): () => void {
    return this.invariants.add(condition);
  }

  sometimes(situation: string, condition: boolean | (() => boolean)): void {
    if (typeof situation !== "string" || !["boolean", "function"].includes(typeof condition))
      throw new Error(
        'cluster.sometimes() needs a name and a condition, such as ("a task is retried", () => retries > 0)',
      );
    const note = (): void => {
      if (this.situations.get(situation) === true) return;
      const result: unknown = typeof condition === "function" ? condition() : condition;
      if (result instanceof Promise)
        throw new Error("the condition of cluster.sometimes() must not be async");
      this.situations.set(situation, Boolean(result));
    };
    if (typeof condition === "function") this.invariants.add(note);
    else note();
  }

  service(path: string): ServiceView {
    return this.#workloads.service(path);
  }

  job(name: string): JobView {
    return this.#workloads.job(name);
  }

  pool(name: string): PoolInfo {
    const state = this.#world.state();
    const pool = state.pools?.get(name);
    if (pool === undefined)
      throw new Error(`there is no pool "${name}"${suggest(name, [...(state.pools?.keys() ?? [])])}`);
    return poolInfo(state, pool, this.#world.operator.connection.platform.clock.wallMs());
  }

  queue(filter: Partial<QueueView> = {}): readonly QueueView[] {
    return matching(this.#workloads.queue(), filter);
  }

  volumes(filter: Partial<VolumeView> = {}): readonly VolumeView[] {
    return matching(this.#workloads.volumes(), filter);
  }

  why(name: string): string {
    return this.#workloads.why(name);
  }

  connection(): SimulatedConnection {
    return this.#connectionOf(TEST);
  }

  #connectionOf(name: string): SimulatedConnection {
    const { masterAddresses: masters, processes } = this.#world;
    const { platform } = processes.get(name) ?? this.#world.startProcess(name);
    return { masters, platform };
  }

  async start(
    start: (connection: SimulatedConnection) => unknown,
    options: { readonly name?: string } = {},
  ): Promise<void> {
    checkOptions("cluster.start()", options);
    const { name = SCHEDULER } = options;
    if (this.#world.processes.has(name))
      throw new Error(`a scheduler named "${name}" already exists: choose another name`);
    this.#starts.set(name, start);
    await this.#startNow(name, start);
  }

  async #startNow(name: string, start: (connection: SimulatedConnection) => unknown): Promise<void> {
    const process = this.#world.startProcess(name);
    const connection = this.#connectionOf(name);
    await process.enter(async () => start(connection));
  }

  async run(duration: Duration, options: RunOptions = {}): Promise<void> {
    checkOptions("cluster.run()", options);
    const { faults = [] } = options;
    const runMs = durationToMs(duration, "the duration of a run");
    this.#plan(faults, runMs);
    await this.#wait(runMs);
  }

  async until(condition: () => boolean, options: UntilOptions = {}): Promise<void> {
    checkOptions("cluster.until()", options);
    const { within = UNTIL_TIMEOUT_MS, faults = [] } = options;
    const withinMs = durationToMs(within, '"within"');
    this.#plan(faults, withinMs);
    for (let leftMs = withinMs; !condition(); leftMs -= POLL_INTERVAL_MS) {
      if (leftMs <= 0)
        throw new Error(`the condition was not met within ${formatVirtualDuration(withinMs)}: ${condition}`);
      await this.#wait(POLL_INTERVAL_MS);
    }
  }

  now(): number {
    return Math.round((this.#world.loop.now - this.#startedAtUs) / 1_000);
  }

  tasks(filter: Partial<TaskView> = {}): readonly TaskView[] {
    return matching(taskViews(this.#world.state()), filter);
  }

  containers(filter: Partial<ContainerView> = {}): readonly ContainerView[] {
    const running = this.#world.agents.flatMap(({ runtime }) => runtime.running());
    const ofTasks = running.filter(({ taskId, spec }) => taskId !== "" && spec.inside === undefined);
    return matching(ofTasks.map(toContainerView), filter);
  }

  agents(filter: Partial<AgentView> = {}): readonly AgentView[] {
    return matching(agentViews(this.#world.state()), filter);
  }

  frameworks(filter: Partial<FrameworkView> = {}): readonly FrameworkView[] {
    return matching(frameworkViews(this.#world.state()), filter);
  }

  offers(filter: Partial<OfferView> = {}): readonly OfferView[] {
    return matching(offerViews(this.#world.state()), filter);
  }

  async events(): Promise<readonly string[]> {
    const entries = await committedEvents(this.#world.mostUpToDate());
    return entries.flatMap(({ wall, events }) =>
      events.map((event) => `${new Date(wall).toISOString()} ${describeEvent(event)}`),
    );
  }

  leader(): string | undefined {
    return this.#world.leader()?.name;
  }

  state(): MasterResponseGetState {
    return toGetStateResponse(this.#world.state());
  }

  #wait(ms: number): Promise<void> {
    const { loop } = this.#world;
    return new Promise((resolve) => void loop.schedule(ms * 1_000, { name: TEST, alive: true }, resolve));
  }

  #plan(faults: readonly Fault[], runMs: number): void {
    const run = ++this.#runs;
    const seed = `${this.seed} run ${run}`;
    const timed = planFaults(faults, runMs, seed);
    const aimed = this.#aimsFaults ? planAimedFaults(faults, runMs, seed) : [];
    [...timed, ...aimed].forEach((planned, number) => {
      if (!this.#shouldInject(run, number)) return;
      this.schedule.add(planned, seed, (fault) => void this.faults.push({ ...fault, run, number }));
    });
  }

  /** Without a scheduler process or a services process, the test process counts as the scheduler. */
  #schedulers(): readonly string[] {
    const started = [...this.#starts.keys(), ...this.#world.builtIns.machines.map(({ name }) => name)];
    return started.length > 0 ? started : [TEST];
  }

  #killScheduler(name: string): () => void {
    const start = this.#starts.get(name);
    if (start === undefined)
      throw new Error('"scheduler dies" requires a scheduler that was started with cluster.start()');
    this.#world.processes.get(name)?.end();
    // When such faults overlap, the first one to end restarts the scheduler.
    return () => {
      if (this.#world.processes.get(name)?.life.alive !== true) void this.#startNow(name, start);
    };
  }
}
