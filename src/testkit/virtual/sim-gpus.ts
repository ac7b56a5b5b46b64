// The GPUs of a simulated machine, as the agent's inventory scans them.
import type { GpuHost, GpuScan } from "../../agents/gpus/model.ts";

/** What a recorded agent has reported about its GPUs. */
export interface GpuProblem {
  readonly reason: string;
  /** The withdrawn GPUs that are still among the agent's resources, because tasks have them. */
  readonly inUse: number;
}

export class SimGpus implements GpuHost {
  readonly offersAll: boolean;
  readonly #names: readonly string[];
  readonly #notices: readonly string[];
  readonly #lost: Set<string>;

  constructor(names: readonly string[], problem?: GpuProblem) {
    // An agent that is limited to no GPUs would report no problem.
    this.offersAll = names.length === 0;
    this.#names = names;
    this.#notices = problem === undefined ? [] : [problem.reason];
    this.#lost = new Set(names.slice(0, problem?.inUse ?? 0));
  }

  /** Makes the first working GPU fail, if there is one. @returns a function that repairs it */
  lose(): () => void {
    const name = this.#names.find((each) => !this.#lost.has(each));
    if (name === undefined) return () => undefined;
    this.#lost.add(name);
    return () => void this.#lost.delete(name);
  }

  async scan(): Promise<GpuScan> {
    const faultOf = (name: string) => (this.#lost.has(name) ? "the simulated device has failed" : undefined);
    const gpus = this.#names.map((name) => ({ name, nodes: [], fault: faultOf(name) }));
    return { gpus, cards: [], notices: this.#notices };
  }

  async publish(): Promise<void> {
    // No simulated executor reads the list.
  }
}
