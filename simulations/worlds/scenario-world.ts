// A world that plays one scenario on the cluster of the testkit.

import { type AttemptOptions, attempt } from "../../src/testkit/attempt.ts";
import type { ClusterWorld } from "../../src/testkit/world.ts";
import { toCheckFailure } from "../checkers/masters-stay-up.ts";
import { skippedPassChecker } from "../checkers/state/check-queue-index.ts";
import { TICK_MS } from "./cluster/options.ts";
import type { Printer, RunResult } from "./cluster/world.ts";

export abstract class ScenarioWorld<Options extends { readonly seed: string }> {
  readonly options: Options;
  readonly #print: Printer | null;
  readonly #interrupted = new AbortController();

  constructor(options: Options, print: Printer | null = null) {
    this.options = options;
    this.#print = print;
  }

  interrupt(): void {
    this.#interrupted.abort();
  }

  protected async play(
    scenario: Pick<AttemptOptions, "options" | "backups" | "test">,
    count: (world: ClusterWorld) => RunResult["counts"],
  ): Promise<RunResult> {
    const [{ signal }, print] = [this.#interrupted, this.#print];
    const { failure, report, world } = await attempt({
      ...scenario,
      seed: this.options.seed,
      options: { ...scenario.options, signal },
      ...(print && { print: (us, ...line) => print(Math.floor(us / 1_000 / TICK_MS), ...line) }),
      shouldInject: () => true,
      onPassSkipped: skippedPassChecker(),
    });
    const { commitIndex = 0, term = 0 } = world.mostUpToDate().master?.status() ?? {};
    return {
      failure: failure === undefined || signal.aborted ? null : toCheckFailure("scenario", failure.error),
      tick: Math.floor(report.virtualMs / TICK_MS),
      hash: report.hash,
      events: world.loop.events,
      interrupted: signal.aborted,
      counts: { ...count(world), committed: commitIndex, terms: term },
    };
  }
}
