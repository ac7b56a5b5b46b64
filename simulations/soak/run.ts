// Runs one seed and builds the report that a soak worker sends to its parent.
import { swarmOptions, TICK_MS } from "../worlds/cluster/options.ts";
import { World } from "../worlds/cluster/world.ts";

/** A seed and the length of its fault phase. Null derives the length from the seed. */
export interface Task {
  readonly seed: string;
  readonly ticks: number | null;
}

export interface Report {
  readonly seed: string;
  readonly ticks: number;
  readonly virtualMs: number;
  readonly events: number;
  readonly hash: string;
  /** Null if the run passed. */
  readonly failure: { readonly checker: string; readonly message: string; readonly tick: number } | null;
}

export async function runSeed({ seed, ticks }: Task): Promise<Report> {
  const options = swarmOptions(seed, ticks);
  const { failure, tick, events, hash } = await new World(options).run();
  return {
    seed,
    ticks: options.ticks,
    virtualMs: tick * TICK_MS,
    events,
    hash,
    failure: failure === null ? null : { checker: failure.checker, message: failure.message, tick },
  };
}
