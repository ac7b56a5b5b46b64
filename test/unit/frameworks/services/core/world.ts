// A test harness for the services core: a test cluster, an in-memory store, and a process that can crash and restart
// at any time.

import type { TaskInfo, TaskState } from "../../../../../src/contract/types.ts";
import { diagnoseDeployment } from "../../../../../src/explain/workloads/deployment.ts";
import type { Restore } from "../../../../../src/frameworks/runtime/survivors.ts";
import type { ReleasePorts } from "../../../../../src/frameworks/services/core/applications/model.ts";
import type { RunningServices } from "../../../../../src/frameworks/services/core/ports.ts";
import { startServices } from "../../../../../src/frameworks/services/core/start.ts";
import type { StateEntry } from "../../../../../src/frameworks/services/core/state/entries.ts";
import { keyOf } from "../../../../../src/frameworks/services/core/state/entries.ts";
import type {
  ChangeOptions,
  ChangeResult,
  CheckReplacement,
  DeploymentConflict,
  MarathonEvent,
} from "../../../../../src/frameworks/services/interfaces.ts";
import type { DesiredState, RunSpec } from "../../../../../src/frameworks/services/model.ts";
import { placeInstance } from "../../../../../src/frameworks/services/placement/place-instance.ts";
import { encodeValue } from "../../../../../src/frameworks/services/store/codec.ts";
import type { PathId } from "../../../../../src/frameworks/shared/definitions/types.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { ok, type Result } from "../../../../../src/kernel/result.ts";
import { TestCluster } from "../../support/cluster.ts";
import { CoreProcess } from "../../support/core-process.ts";
import type { AgentTask } from "../../support/scripted-agent.ts";

export interface WorldOptions {
  readonly agents?: number;
  readonly seed?: string | number;
  readonly checkReplacement?: CheckReplacement;
  readonly releases?: ReleasePorts;
}

export class World {
  readonly cluster = new TestCluster();
  readonly clock = this.cluster.clock;
  readonly store = new Map<string, StateEntry>();
  readonly events: MarathonEvent[] = [];
  /** How far the wall clock of the process is ahead. */
  wallOffsetMs = 0;
  /** The states that a launched task goes through, each after `cluster.delayMs`. */
  behave: (info: TaskInfo) => readonly TaskState[] = () => ["TASK_STARTING", "TASK_RUNNING"];
  /** Latency of a store write. */
  writeMs: () => number = () => 1;
  /** The result of the scheduler's health checks, which run once per second. Undefined disables them. */
  isHealthy: ((taskId: string) => boolean) | undefined;
  private readonly seed: string | number;
  private readonly checkReplacement: CheckReplacement | undefined;
  private readonly releases: ReleasePorts | undefined;
  private starts = 0;
  private running: RunningServices | undefined;
  private process: CoreProcess | undefined;

  constructor({ agents = 3, seed = 1, checkReplacement, releases }: WorldOptions = {}) {
    this.releases = releases;
    this.checkReplacement = checkReplacement;
    this.cluster.onLaunch = ({ id, info }) => this.goThrough(id, this.behave(info));
    this.cluster.onKill = ({ id }) => this.goThrough(id, ["TASK_KILLED"]);
    for (let index = 0; index < agents; index++) this.addAgent(`a${index}`);
    this.seed = seed;
    this.start();
  }

  get services(): RunningServices {
    if (this.running === undefined) throw new Error("the process is not running");
    return this.running;
  }

  get isUp(): boolean {
    return this.running !== undefined;
  }

  addAgent(id: string): void {
    this.cluster.addAgent(id, { cpus: 4, hostname: `host-${id}` });
  }

  /** Starts a process that recovers from the store. */
  start(restore?: Restore): void {
    this.process = new CoreProcess(this);
    const { clock } = this.process;
    const services = startServices(
      {
        ...this.process.ports<StateEntry>((entry) => this.write(entry)),
        random: seededRandom(`${this.seed}/${this.starts++}`),
        ...(restore && { restore }),
        place: placeInstance,
        checkReplacement: this.checkReplacement,
        releases: this.releases,
        diagnoseDeployment,
        secret: () => undefined,
      },
      [...this.store.values()],
    );
    services.listen((event) => this.events.push(event));
    this.running = services;
    const check = (): void => {
      for (const { info, state } of this.isHealthy === undefined ? [] : this.cluster.alive()) {
        const taskId = info.task_id.value;
        const isHealthy = this.isHealthy?.(taskId) === true;
        if (state === "TASK_RUNNING") void services.handle({ kind: "health", taskId, check: 0, isHealthy });
      }
      clock.after(1_000, check);
    };
    clock.after(1_000, check);
    const roles = [...services.state().desired.specs.values()].map(({ definition }) => definition.role);
    this.cluster.subscribe({
      roles: [...new Set(["*", ...roles])],
      handle: (input) => services.handle(input),
    });
  }

  /** Like SIGKILL: writes and calls that have not arrived are lost. */
  kill(): void {
    this.process?.kill();
    this.running?.stop();
    this.cluster.unsubscribe();
    this.running = undefined;
  }

  /** @param specs an undefined value deletes the run spec */
  change(
    specs: Readonly<Record<PathId, RunSpec | undefined>>,
    options?: ChangeOptions,
  ): Promise<Result<ChangeResult, DeploymentConflict>> {
    return this.runUntilSettled(this.deploy(specs, options));
  }

  /** Like `change`, but does not advance the clock. */
  deploy(
    specs: Readonly<Record<PathId, RunSpec | undefined>>,
    options?: ChangeOptions,
  ): Promise<Result<ChangeResult, DeploymentConflict>> {
    return this.services.change<never>((desired) => ok(withSpecs(desired, specs)), options);
  }

  /** Advances the clock until the promise settles. */
  async runUntilSettled<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const end = (): void => {
      isSettled = true;
    };
    promise.then(end, end);
    await this.clock.until(() => isSettled);
    return promise;
  }

  /** Advances the clock until all deployments have finished. */
  async settle(limitMs = 600_000): Promise<void> {
    const end = this.clock.monotonicMs() + limitMs;
    await this.clock.advance(1);
    while (this.services.state().deployments.size > 0) {
      if (this.clock.monotonicMs() > end) throw new Error(`deployments did not finish:\n${this.dump()}`);
      await this.clock.advance(50);
    }
  }

  /** A state dump for failure messages. */
  private dump(): string {
    const { deployments, instances, delays } = this.services.state();
    const lines = [...deployments.values()].map((each) => `${JSON.stringify(each.steps)} at ${each.step}`);
    for (const { id, condition, goal, specVersion, place, tasks } of instances.values()) {
      const states = Object.values(tasks).map(
        ({ id: taskId, state }) => `${taskId.slice(-6)} ${state} ${this.cluster.tasks.get(taskId)?.state}`,
      );
      lines.push(`${id.slice(0, 20)} ${specVersion} ${condition} ${goal} ${place?.agentId} ${states.join()}`);
    }
    return [
      ...lines,
      JSON.stringify([...delays]),
      ...this.cluster.calls.slice(-6).map((each) => JSON.stringify(each).slice(0, 200)),
    ].join("\n");
  }

  /** The run spec's tasks that actually run in the cluster. */
  tasksOf(specId: PathId): readonly AgentTask[] {
    const prefix = `${specId.slice(1).replaceAll("/", "_")}.instance-`;
    return this.cluster.alive().filter(({ info }) => info.task_id.value.startsWith(prefix));
  }

  private goThrough(taskId: string, [state, ...rest]: readonly TaskState[]): void {
    if (state === undefined) return;
    this.clock.after(this.cluster.delayMs(), () => {
      this.cluster.setTaskState(taskId, state);
      this.goThrough(taskId, rest);
    });
  }

  private write(entry: StateEntry): void {
    // Encoding validates the record.
    if (encodeValue(entry) === undefined) this.store.delete(keyOf(entry));
    else this.store.set(keyOf(entry), entry);
  }
}

function withSpecs(
  desired: DesiredState,
  changed: Readonly<Record<PathId, RunSpec | undefined>>,
): DesiredState {
  const specs = new Map(desired.specs);
  for (const [id, spec] of Object.entries(changed)) {
    if (spec === undefined) specs.delete(id);
    else specs.set(id, spec);
  }
  return { ...desired, specs };
}
