// A client that increments a counter in the key-value store, through any master that considers itself leader. It retries
// if the response is lost, and some attempts arrive after later increments. Each increment must be applied exactly once.
// Every other increment is a compare-and-set, which fails if an earlier one was applied again.
import type { Random } from "../../src/kernel/ports.ts";
import { between, chance, pick } from "../../src/kernel/random.ts";
import type { Master } from "../../src/master/types.ts";
import type { ChangeStore } from "../../src/state/commands.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { findStore } from "../../src/state/stores.ts";
import type { MasterMachine } from "../../src/testkit/machines/master-machine.ts";
import type { EventLoop, Incarnation } from "../../src/testkit/virtual/event-loop.ts";
import type { Range } from "../../src/testkit/virtual/sim-disk.ts";
import { type Check, createCheck } from "../checkers/check.ts";

const check: Check = createCheck("stores");
const STORE = { owner: "counter", name: "steps" };
const KEY = "count";
const RESPONSE_LOSS_PROBABILITY = 0.2;
/** Delay between attempts. */
const ATTEMPT_MS: Range = { low: 50, high: 1_500 };
const DELAY_PROBABILITY = 0.1;
const DELAY_MS: Range = { low: 500, high: 10_000 };

export interface CounterOptions {
  readonly loop: EventLoop;
  readonly random: Random;
  readonly masters: readonly MasterMachine[];
  /** Reports a violation that is detected asynchronously. */
  readonly failed: (error: unknown) => void;
}

export class Counter {
  readonly #options: CounterOptions;
  readonly #life: Incarnation = { name: "counter", alive: true };
  /** The number of acknowledged increments, and the version returned by the last one. */
  #count = 0;
  #version = 0;
  /** The last increment that was sent. */
  #attempted = 0;

  constructor(options: CounterOptions) {
    this.#options = options;
  }

  start(): void {
    this.#after(ATTEMPT_MS, () => {
      const attempt = this.#nextAttempt();
      if (chance(this.#options.random, DELAY_PROBABILITY)) this.#after(DELAY_MS, () => this.#send(attempt));
      else this.#send(attempt);
      this.start();
    });
  }

  stop(): void {
    this.#life.alive = false;
  }

  /** @param state the state after convergence */
  check({ stores }: ClusterState): void {
    const found = Number(findStore(stores, STORE)?.entries.get(KEY)?.value ?? 0);
    const isExpected = found === this.#count || found === this.#count + 1;
    check(isExpected, "a store change was lost or applied twice", () => ({ found, count: this.#count }));
  }

  #after({ low, high }: Range, action: () => void): void {
    const { loop, random } = this.#options;
    loop.schedule(between(random, low, high) * 1_000, this.#life, action);
  }

  #nextAttempt(): ChangeStore {
    const count = this.#count + 1;
    const isRetry = this.#attempted === count;
    this.#attempted = count;
    return {
      kind: "change-store",
      store: STORE,
      expect: count % 2 === 0 ? [[KEY, this.#version]] : [],
      put: [{ key: KEY, value: `${count}` }],
      deleted: [],
      changeId: `${count}`,
      since: this.#version,
      ...(isRetry && { attempt: "retry" }),
    };
  }

  #send(attempt: ChangeStore): void {
    const { random, masters, failed } = this.#options;
    const leaders = masters.filter(({ master }) => master?.status().ready === true);
    const master = leaders.length === 0 ? null : pick(random, leaders).master;
    const isDelivered = !chance(random, RESPONSE_LOSS_PROBABILITY);
    if (master !== null) this.#submit(master, attempt, isDelivered).catch(failed);
  }

  /** Several attempts of one increment may be in flight, and responses may be late. */
  async #submit(master: Master, attempt: ChangeStore, isDelivered: boolean): Promise<void> {
    const count = Number(attempt.changeId);
    const isCurrent = () => count === this.#count + 1;
    const outcome = await master.submit(attempt);
    if (!isDelivered || !isCurrent()) return;
    if (outcome.kind === "done" && outcome.reply?.kind === "store-changed") {
      this.#count = count;
      this.#version = outcome.reply.revision;
    } else if (outcome.kind === "rejected" && (await master.confirmRead()) && isCurrent()) {
      const { code } = outcome.rejection;
      check(code !== "store-conflict", "the only writer got a conflict", () => ({ count }));
      if (code !== "store-outcome-unknown") return;
      const hasDiscarded = master.state().stores.forgotten > this.#version;
      check(hasDiscarded, "the outcome of a recent change is unknown", () => ({ count }));
      this.stop();
    }
  }
}
