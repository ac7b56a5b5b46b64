// The loop of `tepui pool run`: it reports what the cloud has, and carries out the leader's orders. It decides nothing
// and stores nothing, so it can be killed at any time. The next process gets the same orders, and each verb is idempotent.

import { CLOUD_ERROR_CHARACTERS_MAX, type CloudOrders, type CloudReport } from "../../kernel/agents/pools.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock, Logger, Timer } from "../../kernel/ports.ts";

export const POOL_SYNC_MS = 2_000;
const LIST_INTERVAL_MS = 60_000;
const RETRY_MS = 15_000;
/** Of each verb, so that deletions that hang delay no creation. */
const OPERATIONS_MAX = 8;

/** Each verb rejects with the reason of its failure, and ends within a bounded time. */
export interface Cloud {
  create(name: string, invitation: string): Promise<void>;
  delete(name: string): Promise<void>;
  list(): Promise<readonly string[]>;
}

export interface RunnerPorts {
  readonly cloud: Cloud;
  readonly clock: Pick<Clock, "after"> & { monotonicMs(): number };
  readonly logger: Pick<Logger, "info" | "warn">;
  /** `POST /tepui/v1/pools/NAME/sync`. The body is the report with `runner`, an id that is unique to this process. */
  sync(report: CloudReport): Promise<CloudOrders>;
  /** `POST /tepui/v1/pools/NAME/machines/MACHINE/invitation` */
  invite(name: string): Promise<string>;
}

/** Runs until it is stopped. It retries every failure, also those of `sync`. */
export function runPool(ports: RunnerPorts): { stop(): void } {
  return new Runner(ports);
}

class Runner {
  readonly #ports: RunnerPorts;
  readonly #busy = { create: new Set<string>(), delete: new Set<string>() };
  /** The results that the leader has not yet taken note of. */
  readonly #created = new Set<string>();
  readonly #failed = new Map<string, string>();
  readonly #deleted = new Set<string>();
  /** When each machine's deletion was last tried, with its error. */
  readonly #deletions = new Map<string, { readonly at: number; readonly error?: string }>();
  /** Since when each order has had no invitation, with the latest error. */
  readonly #uninvited = new Map<string, { readonly since: number; readonly error: string }>();
  #list: CloudReport["list"];
  #listedAt = Number.NEGATIVE_INFINITY;
  #listError: string | undefined;
  #syncError: string | undefined;
  #isListing = false;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(ports: RunnerPorts) {
    this.#ports = ports;
    void this.#step();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #step(): Promise<void> {
    const { clock, logger, sync } = this.#ports;
    try {
      const orders = await sync(this.#takeReport());
      this.#syncError = undefined;
      if (!this.#isStopped) this.#carryOut(orders);
    } catch (error) {
      if (errorMessage(error) !== this.#syncError)
        logger.warn("cannot get orders", { error: errorMessage(error) });
      this.#syncError = errorMessage(error);
    }
    if (!this.#isStopped) this.#timer = clock.after(POOL_SYNC_MS, () => void this.#step());
  }

  /** A list is sent only once, because it ages. */
  #takeReport(): CloudReport {
    const list = this.#list;
    const now = this.#ports.clock.monotonicMs();
    const error =
      this.#listError ??
      this.#uninvited.values().find(({ since }) => now >= since + RETRY_MS)?.error ??
      this.#deletions.values().find((each) => each.error)?.error;
    this.#list = undefined;
    return {
      created: [...this.#created],
      failed: [...this.#failed].map(([name, message]) => ({ name, message })),
      ...(list && { list }),
      ...(error && { error }),
    };
  }

  #carryOut({ create, delete: doomed, needsList }: CloudOrders): void {
    const now = this.#ports.clock.monotonicMs();
    for (const results of [this.#created, this.#failed, this.#uninvited]) retain(results, create);
    for (const results of [this.#deleted, this.#deletions]) retain(results, doomed);
    const triedAt = (name: string) => this.#deletions.get(name)?.at ?? Number.MIN_SAFE_INTEGER;
    for (const name of doomed.toSorted((a, b) => triedAt(a) - triedAt(b)))
      if (now >= triedAt(name) + RETRY_MS) this.#start("delete", name);
    for (const name of create)
      if (!this.#created.has(name) && !this.#failed.has(name)) this.#start("create", name);
    const isUrgent =
      needsList || [...this.#deleted].some((name) => (this.#deletions.get(name)?.at ?? 0) >= this.#listedAt);
    const intervalMs = this.#listError === undefined ? (isUrgent ? 0 : LIST_INTERVAL_MS) : RETRY_MS;
    if (!this.#isListing && this.#list === undefined && now >= this.#listedAt + intervalMs)
      void this.#readList();
  }

  /** A machine has one operation at a time, so a deletion never overtakes its creation. */
  #start(verb: "create" | "delete", name: string): void {
    const busy = this.#busy[verb];
    if (busy.has(name) || this.#busy.create.has(name) || busy.size >= OPERATIONS_MAX) return;
    busy.add(name);
    void (verb === "create" ? this.#create(name) : this.#delete(name)).finally(() => busy.delete(name));
  }

  /** A failure is not the cloud's, so the order is tried again. It is reported only if it outlasts an election. */
  async #invite(name: string): Promise<string | undefined> {
    try {
      const invitation = await this.#ports.invite(name);
      this.#uninvited.delete(name);
      return invitation;
    } catch (cause) {
      const earlier = this.#uninvited.get(name);
      const error = `it cannot get an invitation: ${errorMessage(cause).slice(0, CLOUD_ERROR_CHARACTERS_MAX)}`;
      if (error !== earlier?.error) this.#warn("get an invitation", cause, name);
      this.#uninvited.set(name, { since: earlier?.since ?? this.#ports.clock.monotonicMs(), error });
      return undefined;
    }
  }

  async #create(name: string): Promise<void> {
    const { cloud, logger } = this.#ports;
    const invitation = await this.#invite(name);
    if (invitation === undefined || this.#isStopped) return;
    try {
      await cloud.create(name, invitation);
      this.#created.add(name);
      logger.info("created a machine", { machine: name });
    } catch (error) {
      this.#failed.set(name, this.#warn("create a machine", error, name));
    }
  }

  async #delete(name: string): Promise<void> {
    const { cloud, clock, logger } = this.#ports;
    try {
      await cloud.delete(name);
      if (!this.#deleted.has(name)) logger.info("deleted a machine", { machine: name });
      this.#deleted.add(name);
      this.#deletions.set(name, { at: clock.monotonicMs() });
    } catch (error) {
      const message = `it cannot delete ${name}: ${this.#warn("delete a machine", error, name)}`;
      this.#deletions.set(name, { at: clock.monotonicMs(), error: message });
    }
  }

  async #readList(): Promise<void> {
    const deleted = [...this.#deleted];
    this.#isListing = true;
    this.#listedAt = this.#ports.clock.monotonicMs();
    try {
      this.#list = { names: await this.#ports.cloud.list(), deleted };
      this.#listError = undefined;
    } catch (error) {
      this.#listError = `it cannot list the machines: ${this.#warn("list the machines", error)}`;
    }
    this.#isListing = false;
  }

  #warn(action: string, error: unknown, machine?: string): string {
    const message = errorMessage(error).slice(0, CLOUD_ERROR_CHARACTERS_MAX);
    this.#ports.logger.warn(`cannot ${action}`, { ...(machine && { machine }), error: message });
    return message;
  }
}

function retain(
  results: { keys(): Iterable<string>; delete(name: string): unknown },
  names: readonly string[],
): void {
  const kept = new Set(names);
  for (const name of [...results.keys()]) if (!kept.has(name)) results.delete(name);
}
