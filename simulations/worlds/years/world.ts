// The years world: a cluster from `tepui setup` in everyday use, which nobody cleans up. The master, the agents and the
// services process run for the seconds that each day's work takes, and the rest of the day is skipped.
import { expandAgentSpecs } from "../../../src/testkit/agent-specs.ts";
import { ClusterWorld } from "../../../src/testkit/world.ts";
import { toCheckFailure } from "../../checkers/masters-stay-up.ts";
import { TICK_MS } from "../cluster/options.ts";
import type { Printer, RunResult } from "../cluster/world.ts";
import { Verdict } from "../verdict.ts";
import { DAY_TICKS, YEAR_DAYS } from "./calendar.ts";
import { machinesFor } from "./machines.ts";
import { Scenario } from "./scenario.ts";
import { Site } from "./site.ts";

export const YEARS_TICKS = 3 * YEAR_DAYS * DAY_TICKS;

export class YearsWorld {
  readonly options: { readonly seed: string; readonly ticks: number };
  readonly #days: number;
  readonly #world: ClusterWorld;
  readonly #verdict: Verdict;

  constructor(options: YearsWorld["options"], print: Printer | null = null) {
    this.options = options;
    this.#days = Math.ceil(options.ticks / DAY_TICKS);
    this.#world = new ClusterWorld(
      {
        seed: options.seed,
        masters: 1,
        agents: expandAgentSpecs([{ count: machinesFor(this.#days), cpus: 8, mem: 32_768 }]),
        taskBehavior: () => undefined,
        // Nothing like NTP corrects a simulated clock, and the simulated disk is in memory.
        masterConfig: {
          clockDriftPpmMax: 0,
          snapshotIntervalEntries: 5_000,
          log: { segmentBytesMax: 17 << 20 },
        },
        ...(print && { print: (us, ...line) => print(tickOf(us), ...line) }),
      },
      (error) => this.#fail(error),
    );
    this.#verdict = new Verdict(this.#world.loop);
  }

  interrupt(): void {
    this.#verdict.interrupt();
  }

  async run(): Promise<RunResult> {
    const { loop, trace, masters } = this.#world;
    const site = new Site(this.#world, this.options.seed);
    new Scenario(site).play(this.#days).then(
      () => loop.stop(),
      (error) => this.#fail(error),
    );
    await this.#world.run(Number.POSITIVE_INFINITY);
    const { commitIndex = 0, term = 0 } = masters[0]?.master?.status() ?? {};
    return {
      failure: this.#verdict.failure,
      tick: tickOf(loop.now),
      hash: trace.hash(),
      events: loop.events,
      interrupted: this.#verdict.interrupted,
      counts: { day: site.day, written: site.writes, committed: commitIndex, terms: term },
      situations: site.situations,
    };
  }

  #fail(error: unknown): void {
    this.#verdict.fail(toCheckFailure("years", error));
  }
}

function tickOf(us: number): number {
  return Math.floor(us / 1_000 / TICK_MS);
}
