// The runtime of the built-in frameworks. Several processes may run it; the holder of the lease is the leader and runs all frameworks.
// The lease is in the primary framework's store. A framework that fails restarts alone, under the same lease.

import { errorMessage } from "../../kernel/errors.ts";
import { HistoryPruner } from "./history-pruner.ts";
import { Lease, type LeaseOptions } from "./lease.ts";
import { ABDICATION_PAUSE_MS, STOP_TIMEOUT_MS } from "./limits.ts";
import { type BuiltInFramework, FrameworkRunner, type RunnerOptions } from "./runner.ts";

export type RuntimeOptions = Omit<RunnerOptions, "onLeaseLost"> &
  Pick<LeaseOptions, "address" | "newId" | "probe">;

/** Runs while this process is the leader. */
export interface LeaderTask {
  /** Must not reject. */
  start(leaseVersion: number): Promise<void>;
  stop(): Promise<void>;
}

export class FrameworkRuntime<Entry, Core> {
  readonly #options: RuntimeOptions;
  readonly #lease: Lease;
  readonly #primary: FrameworkRunner<Entry, Core>;
  readonly #others: LeaderTask[] = [];
  #leaseVersion: number | undefined;
  #watching: Promise<void> = Promise.resolve();
  #stopping: Promise<unknown> = Promise.resolve();

  constructor(primary: BuiltInFramework<Entry, Core>, options: RuntimeOptions) {
    this.#options = { pruner: new HistoryPruner(), ...options };
    this.#primary = new FrameworkRunner(primary, { ...this.#options, onLeaseLost: () => this.abdicate() });
    this.#lease = new Lease({
      ...options,
      store: primary.store,
      onAcquired: (version) => void this.#startFrameworks(version),
      onLost: () => this.#stopFrameworks(),
      onError: (error) => options.logger.warn("cannot reach the store", { error: errorMessage(error) }),
    });
  }

  /** The primary framework's core, while it is active in this process. */
  get core(): Core | undefined {
    return this.#primary.core;
  }

  get isLeader(): boolean {
    return this.#leaseVersion !== undefined;
  }

  /** `host:port` of the leader's API. Undefined while there is no leader. */
  get leader(): string | undefined {
    return this.#lease.leader;
  }

  /** Adds a framework with a store of its own. Must be called before `start`. */
  add<OtherEntry, Other>(
    framework: BuiltInFramework<OtherEntry, Other>,
  ): { readonly core: Other | undefined } {
    const runner = new FrameworkRunner(framework, this.#options);
    this.#others.push(runner);
    return runner;
  }

  /** For a set of frameworks that changes: `task` owns a `FrameworkRunner` for each. Must be called before `start`. */
  addLeaderTask(task: LeaderTask): void {
    this.#others.push(task);
  }

  start(): void {
    this.#watching = this.#lease.run();
  }

  /** Releases the lease if this process holds it. It acquires the lease again if no other process does. */
  abdicate(): void {
    void this.#lease.release(ABDICATION_PAUSE_MS);
  }

  /** Releases the lease and stops the frameworks. Their tasks keep running. */
  async stop(): Promise<void> {
    await this.#lease.stop();
    await this.#watching;
    // A term that is still starting retries the store for as long as no master responds.
    await new Promise<void>((resolve) => {
      const timer = this.#options.clock.after(STOP_TIMEOUT_MS, resolve);
      void this.#stopping.then(() => timer.cancel()).then(resolve);
    });
  }

  async #startFrameworks(leaseVersion: number): Promise<void> {
    this.#leaseVersion = leaseVersion;
    await this.#primary.start(leaseVersion);
    if (this.#leaseVersion === leaseVersion)
      for (const runner of this.#others) void runner.start(leaseVersion);
  }

  #stopFrameworks(): void {
    this.#leaseVersion = undefined;
    this.#stopping = Promise.all([...this.#others, this.#primary].map((runner) => runner.stop()));
  }
}
