// A lab client's use of the key-value store, through the SDK: reads, writes, compare-and-sets and one watch. Real faults rarely
// hit the moment between a commit and its response, so the transport also loses responses and delays requests.
import { setTimeout as sleep } from "node:timers/promises";
import { History } from "../../simulations/checkers/linearizability/history.ts";
import {
  FrameworkError,
  type Platform,
  Store,
  type StoreWatchEvent,
} from "../../src/frameworks/sdk/index.ts";
import { openTransport } from "../../src/frameworks/sdk/transport/http.ts";
import type { Random } from "../../src/kernel/ports.ts";
import { between, chance, pick } from "../../src/kernel/random.ts";
import type { ClientPlan, RegisterHistory, StoreReport, StoreWrite } from "./client-report.ts";

const KEYS = ["a", "b", "c"];
const PAUSE_MS = 40;
const RESPONSE_LOSS_PROBABILITY = 0.1;
const DELAY_PROBABILITY = 0.1;
const DELAY_MS_MAX = 2_000;
/** How long the watch gets to deliver the last changes. */
const CATCH_UP_MS = 60_000;

export class StoreClient {
  readonly #name: string;
  readonly #random: Random;
  readonly #store: Store;
  readonly #history: RegisterHistory;
  readonly #writes: StoreWrite[] = [];
  readonly #events: StoreWatchEvent[] = [];
  #retries = 0;

  constructor({ name, masters }: ClientPlan, random: Random, now: () => number) {
    this.#name = name;
    this.#random = random;
    this.#history = new History(now);
    this.#store = new Store({ masters, name: "lab", platform: { connect: this.#connect } });
  }

  async run(isStopped: () => boolean): Promise<StoreReport> {
    const abort = new AbortController();
    const watching = this.#watch(abort.signal);
    for (; !isStopped(); await sleep(PAUSE_MS)) {
      const key = pick(this.#random, KEYS);
      const version = await this.#read(key);
      await this.#write(key, chance(this.#random, 0.5) ? version : undefined);
    }
    const listing = await this.#store.list();
    const last = listing.entries.reduce((max, { version }) => Math.max(max, version), 0);
    const deadline = performance.now() + CATCH_UP_MS;
    while ((this.#events.at(-1)?.revision ?? 0) < last && performance.now() < deadline) await sleep(PAUSE_MS);
    abort.abort();
    await watching;
    const [operations, writes, events] = [this.#history.operations(), this.#writes, this.#events];
    return { operations, writes, events, listing, retries: this.#retries };
  }

  async #watch(signal: AbortSignal): Promise<void> {
    for await (const event of this.#store.watch("", 0, signal)) this.#events.push(event);
  }

  /** @returns the key's version */
  async #read(key: string): Promise<number> {
    const call = this.#history.call(this.#name, `store/${key}`, { kind: "read" });
    const entry = await this.#store.get(key);
    call.completed(entry?.value ?? null);
    return entry?.version ?? 0;
  }

  async #write(key: string, expected: number | undefined): Promise<void> {
    const value = `${this.#name}-${this.#writes.length}`;
    const call = this.#history.call(this.#name, `store/${key}`, { kind: "write", value });
    const condition = expected === undefined ? {} : { expect: { [key]: expected } };
    const outcome = await this.#store.change({ ...condition, put: { [key]: value } }).then(
      (result) => (result.ok ? result.value.revision : ("rejected" as const)),
      (error: unknown) => {
        if (error instanceof FrameworkError && error.reason === "outcome-unknown") return "unknown" as const;
        throw error;
      },
    );
    if (outcome === "rejected") call.rejected();
    else if (outcome !== "unknown") call.completed(null);
    this.#writes.push({ value, outcome, ...(expected !== undefined && { expected }) });
  }

  readonly #connect: Platform["connect"] = (trust) => {
    const transport = openTransport(trust);
    return {
      close: () => transport.close(),
      request: async (request) => {
        if (request.method !== "POST") return await transport.request(request);
        if (request.path.includes("attempt=retry")) this.#retries++;
        const { signal: _, ...unabortable } = request;
        const deliver = async () => (await transport.request(unabortable)).close();
        if (chance(this.#random, DELAY_PROBABILITY))
          setTimeout(() => void deliver().catch(() => undefined), between(this.#random, 0, DELAY_MS_MAX));
        else if (chance(this.#random, RESPONSE_LOSS_PROBABILITY)) (await transport.request(request)).close();
        else return await transport.request(request);
        throw new FrameworkError("connection-lost", "the connection broke");
      },
    };
  };
}
