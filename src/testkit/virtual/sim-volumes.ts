// The persistent volume directories of a simulated machine. An operation is durable once it resolves; if the process
// dies earlier, it may or may not have taken effect.
import type { Volumes } from "../../agents/ports.ts";
import type { Random } from "../../kernel/ports.ts";
import { between, chance } from "../../kernel/random.ts";
import type { EventLoop, Incarnation } from "./event-loop.ts";

const OPERATION_US = { low: 10, high: 50_000 } as const;
/** Probability that an operation fails. */
const FAILURE_PROBABILITY = 0.05;

export class SimVolumes {
  /** Maps each path to a unique number, which stands for the data that tasks would write there. */
  readonly dirs = new Map<string, number>();
  /** The number of writes to a path, in simulations that write. */
  readonly contents = new Map<string, number>();
  readonly #loop: EventLoop;
  readonly #random: Random;
  #failure = FAILURE_PROBABILITY;
  #made = 0;

  constructor(loop: EventLoop, random: Random) {
    this.#loop = loop;
    this.#random = random;
  }

  clearFailures(): void {
    this.#failure = 0;
  }

  add(path: string): void {
    if (!this.dirs.has(path)) this.dirs.set(path, ++this.#made);
  }

  mount(life: Incarnation): Volumes {
    return {
      absolute: (path) => `/var/lib/tepui/${path}`,
      create: ({ path }) => this.#operate(life, () => this.add(path)),
      remove: ({ path }) =>
        this.#operate(life, () => {
          this.dirs.delete(path);
          this.contents.delete(path);
        }),
    };
  }

  /** The operation takes effect at a random point within its latency. */
  #operate(life: Incarnation, work: () => void): Promise<void> {
    const fails = chance(this.#random, this.#failure);
    const totalUs = between(this.#random, OPERATION_US.low, OPERATION_US.high);
    const atUs = between(this.#random, 0, totalUs);
    return new Promise((resolve, reject) => {
      this.#loop.schedule(atUs, life, () => {
        if (!fails) work();
      });
      this.#loop.schedule(totalUs, life, () => {
        if (fails) reject(new Error("the simulation lets it fail"));
        else resolve();
      });
    });
  }
}
