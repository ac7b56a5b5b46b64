// Runs one framework while this process is the leader: recovers the core from the store, then connects it to the masters.

import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Logger, Random, Timer } from "../../kernel/ports.ts";
import { resolvePlatform } from "../sdk/default-platform.ts";
import {
  Framework,
  FrameworkError,
  type KeyStore,
  type StoreEntry,
  type StoreListing,
} from "../sdk/index.ts";
import { parseMasters } from "../sdk/transport/master-addresses.ts";
import { Adoption } from "./adoption.ts";
import { ConfigStore } from "./config-store.ts";
import type { RunningCore, RuntimePorts } from "./core.ts";
import { RESTART_DELAY_MS } from "./limits.ts";
import { fetchInventory } from "./master-queries.ts";
import { Scheduler, type SchedulerSettings } from "./scheduler.ts";
import { LeaseLost, type StoreWrite, StoreWriter } from "./store-writer.ts";
import type { Survivor } from "./survivors.ts";
import { openTermClock } from "./term-clock.ts";

/** A core must persist the id from the `subscribed` input under this key, as JSON. */
const FRAMEWORK_ID_KEY = "framework";

/** Everything that a built-in framework supplies to the runtime. */
export interface BuiltInFramework<Entry, Core> {
  readonly store: KeyStore;
  readonly scheduler: SchedulerSettings;
  /** A new store is a new framework, even if a restore has left tasks of a framework with the same name. */
  readonly isTiedToStore?: true;
  encode(entry: Entry): StoreWrite;
  /** Called at the start of every term. @param stored the whole store, including keys that are not the core's */
  recover(stored: readonly StoreEntry[], ports: RuntimePorts<Entry>, term: Term): Promise<Recovered<Core>>;
}

/** For a framework that writes outside `persist`, or that has parts which can fail by themselves. */
export interface Term {
  /** Increases with every leader. Pass it to `StoreWriter.claim` to fence another store. */
  readonly leaseVersion: number;
  /** Ends the term. The framework then recovers from its store. */
  fail(error: unknown): void;
  /** The running tasks whose owners were lost in a restore. */
  orphans(): readonly Survivor[];
}

export interface Recovered<Core> extends RunningCore {
  /** The object that the framework's API uses during this term. */
  readonly core: Core;
  /** The roles to subscribe with. Offers are suppressed until the core revives them. */
  readonly roles: readonly string[];
}

export interface RunnerOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Set if the framework's store holds the lease. A failure then gives up the lease instead of restarting the framework. */
  readonly abdicate?: () => void;
}

export class FrameworkRunner<Entry, Core> {
  readonly #framework: BuiltInFramework<Entry, Core>;
  readonly #options: RunnerOptions;
  /** Undefined while this process is not the leader. */
  #leaseVersion: number | undefined;
  #term: { readonly core: Core; stop(): Promise<void> } | undefined;
  #error: string | undefined;
  #restart: Timer | undefined;
  /** Serializes the starts and stops of terms. */
  #transitions: Promise<void> = Promise.resolve();

  constructor(framework: BuiltInFramework<Entry, Core>, options: RunnerOptions) {
    this.#framework = framework;
    this.#options = options;
  }

  /** Undefined unless this process is the leader and recovery has finished. */
  get core(): Core | undefined {
    return this.#term?.core;
  }

  /** Why the last term failed. Undefined once a term has started. */
  get error(): string | undefined {
    return this.#error;
  }

  /** Resolves when the first attempt to start has succeeded or failed. */
  start(leaseVersion: number): Promise<void> {
    this.#leaseVersion = leaseVersion;
    return this.#enqueue(() => this.#startTerm(leaseVersion), leaseVersion);
  }

  stop(): Promise<void> {
    this.#leaseVersion = undefined;
    this.#restart?.cancel();
    return this.#enqueue(() => this.#stopTerm(), undefined);
  }

  #enqueue(transition: () => Promise<void>, leaseVersion: number | undefined): Promise<void> {
    this.#transitions = this.#transitions.then(transition).catch((error) => this.#fail(error, leaseVersion));
    return this.#transitions;
  }

  async #startTerm(leaseVersion: number): Promise<void> {
    if (leaseVersion !== this.#leaseVersion) return;
    const { store, scheduler: settings } = this.#framework;
    const { random, logger, abdicate } = this.#options;
    const writer =
      abdicate === undefined
        ? await StoreWriter.claim(store, leaseVersion)
        : StoreWriter.forLeaseStore(store, leaseVersion);
    const { clock, saveOffset } = await openTermClock(this.#options.clock, store, writer);
    const listing = await store.list();
    const configs = new ConfigStore(listing.entries);
    const { entries } = configs;
    let isStopped = false;
    const fail = (error: unknown): void => (isStopped ? undefined : this.#fail(error, leaseVersion));
    const adoption = this.#adoptionOf(listing, writer, fail);
    const frameworkId = await this.#frameworkIdOf(entries, adoption, leaseVersion);
    if (leaseVersion !== this.#leaseVersion) return;
    let scheduler: Scheduler | undefined;
    let writeError: Error | undefined;
    const ports: RuntimePorts<Entry> = {
      clock,
      random,
      persist: (groups, onBehalfOf) =>
        writer.write(this.#encode(groups, configs), onBehalfOf).catch((error: unknown) => {
          if (error instanceof Error) writeError = error;
          this.#fail(error, leaseVersion);
          throw error;
        }),
      send: (action) => scheduler?.send(action),
      refreshDemand: () => scheduler?.refreshDemand(),
      ...(adoption && { restore: adoption.restore }),
    };
    const recovered = await this.#framework.recover(entries, ports, {
      leaseVersion,
      fail,
      orphans: () => adoption?.orphans ?? [],
    });
    const stop = (): void => {
      isStopped = true;
      adoption?.stop();
      recovered.stop(writeError);
    };
    const core = await (adoption?.start(recovered) ?? Promise.resolve(recovered)).catch((error: unknown) => {
      stop();
      throw error;
    });
    const onFatal = (error: FrameworkError): void => void this.#onFatal(error, writer, leaseVersion);
    scheduler = new Scheduler({
      settings,
      frameworkId,
      roles: recovered.roles,
      core,
      logger,
      onFatal,
      // A failure leaves the offset to the next subscription, or ends the term at its next write.
      onSubscribed: () => void saveOffset().catch(() => undefined),
    });
    this.#term = {
      core: recovered.core,
      async stop() {
        stop();
        await scheduler.stop();
      },
    };
    this.#error = undefined;
    scheduler.start();
    logger.info("framework active", { framework: settings.name, keys: entries.length });
  }

  #adoptionOf({ restore, entries }: StoreListing, writer: StoreWriter, fail: Term["fail"]) {
    if (restore === undefined) return undefined;
    const { masters, platform } = this.#framework.scheduler;
    return new Adoption({
      ...this.#options,
      ...{ restore, stored: entries, fail },
      fetchInventory: (request) => fetchInventory(parseMasters(masters), resolvePlatform(platform), request),
      write: (writes) => writer.write(writes.map((write) => [write])),
    });
  }

  async #frameworkIdOf(entries: readonly StoreEntry[], adoption: Adoption | undefined, leaseVersion: number) {
    const { scheduler, isTiedToStore } = this.#framework;
    const stored = entries.find(({ key }) => key === FRAMEWORK_ID_KEY);
    const frameworkId = stored === undefined ? undefined : (JSON.parse(stored.value) as string);
    if (adoption === undefined || (frameworkId === undefined && isTiedToStore)) return frameworkId;
    const framework = frameworkId === undefined ? { name: scheduler.name } : { frameworkId };
    return await adoption.awaitAgents(framework, () => leaseVersion !== this.#leaseVersion);
  }

  /** Lazy, so that a large write does not block the event loop for all of its store changes at once. */
  *#encode(groups: readonly (readonly Entry[])[], configs: ConfigStore): Iterable<readonly StoreWrite[]> {
    for (const group of groups) yield* configs.split(group.map((entry) => this.#framework.encode(entry)));
  }

  async #stopTerm(): Promise<void> {
    const term = this.#term;
    if (term === undefined) return;
    this.#term = undefined;
    await term.stop();
    this.#options.logger.info("framework stopped", { framework: this.#framework.scheduler.name });
  }

  /** A removed framework cannot subscribe with its id again, so the next term registers a new framework. */
  async #onFatal(error: FrameworkError, writer: StoreWriter, leaseVersion: number): Promise<void> {
    if (error.reason === "framework-removed")
      await writer.write([[[FRAMEWORK_ID_KEY, undefined]]]).catch(() => undefined);
    this.#fail(error, leaseVersion);
  }

  #fail(error: unknown, leaseVersion: number | undefined): void {
    if (leaseVersion !== this.#leaseVersion) return;
    const { clock, logger, abdicate } = this.#options;
    const framework = this.#framework.scheduler.name;
    this.#error = errorMessage(error);
    if (error instanceof LeaseLost) logger.info(error.message, { framework });
    else logger.error("framework failed", { framework, error: errorMessage(error) });
    if (leaseVersion === undefined) return;
    if (abdicate !== undefined) {
      abdicate();
      return;
    }
    void this.#enqueue(() => this.#stopTerm(), undefined);
    this.#restart?.cancel();
    if (!(error instanceof LeaseLost))
      this.#restart = clock.after(RESTART_DELAY_MS, () => void this.start(leaseVersion));
  }
}

/**
 * Kills the tasks of a framework that is not running, and removes it from the masters. It needs only the stored id, so
 * it also works for a framework that cannot recover.
 * @throws FrameworkError
 */
export async function tearDown(
  { store, scheduler }: Pick<BuiltInFramework<unknown, unknown>, "store" | "scheduler">,
  roles: readonly string[],
): Promise<void> {
  const storedId = await store.get(FRAMEWORK_ID_KEY);
  if (storedId === undefined) return;
  const frameworkId = JSON.parse(storedId.value) as string;
  const framework = new Framework({ ...scheduler, frameworkId, roles, suppressedRoles: roles });
  try {
    await framework.on("error", () => undefined).start();
    await framework.stop({ teardown: true });
  } catch (error) {
    await framework.stop();
    if (!(error instanceof FrameworkError && error.reason === "framework-removed")) throw error;
  }
}
