// A client that increments a counter in the key-value store by compare-and-set, through any master that considers
// itself leader. It retries the identical request if the response is lost. Each increment must be applied exactly once.
import type { Random } from "../../src/kernel/ports.ts";
import { between, chance, pick } from "../../src/kernel/random.ts";
import type { Master } from "../../src/master/types.ts";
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

  constructor(options: CounterOptions) {
    this.#options = options;
  }

  start(): void {
    const { loop, random, masters, failed } = this.#options;
    loop.schedule(between(random, ATTEMPT_MS.low, ATTEMPT_MS.high) * 1_000, this.#life, () => {
      const leaders = masters.filter(({ master }) => master?.status().ready === true);
      const master = leaders.length === 0 ? null : pick(random, leaders).master;
      const isDelivered = !chance(random, RESPONSE_LOSS_PROBABILITY);
      if (master !== null) this.#step(master, this.#count + 1, isDelivered).catch(failed);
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

  /** Several attempts of one increment may be in flight, and responses may be late. */
  async #step(master: Master, count: number, isDelivered: boolean): Promise<void> {
    const outcome = await master.submit({
      kind: "change-store",
      store: STORE,
      expect: [[KEY, this.#version]],
      put: [{ key: KEY, value: `${count}` }],
      deleted: [],
      changeId: `${count}`,
    });
    if (!isDelivered || count !== this.#count + 1) return;
    if (outcome.kind === "done" && outcome.reply?.kind === "store-changed") {
      this.#count = count;
      this.#version = outcome.reply.revision;
    } else if (outcome.kind === "rejected" && outcome.rejection.code === "store-conflict") {
      const isConfirmed = await master.confirmRead();
      check(!isConfirmed || count !== this.#count + 1, "the only writer got a conflict", () => ({
        count,
      }));
    }
  }
}
