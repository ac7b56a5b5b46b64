// Continues a drain's dry run across its client's requests. A check can take minutes, and one that started afresh each time
// would try the targets that fail slowly in turn, without end.

import { DRY_RUN_IDLE_MS_MAX, DRY_RUN_PROGRESS_MS } from "../../contract/drains/limits.ts";
import type { DrainWait } from "../../kernel/agents/drain-run.ts";
import type { Clock } from "../../kernel/ports.ts";
import { type DataOptions, type DataPlan, DataPlanner, type DrainedAgent } from "./data-plan.ts";

interface Waiting {
  readonly planner: DataPlanner;
  /** The options, which include the user. */
  readonly terms: string;
  readonly atMs: number;
}

export class DryRuns {
  readonly #clock: Pick<Clock, "monotonicMs">;
  /** By agent id. */
  readonly #waiting = new Map<string, Waiting>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  async plan(agent: DrainedAgent, options: DataOptions): Promise<DataPlan | DrainWait> {
    const terms = JSON.stringify(options);
    const planner = this.#take(agent.id, terms) ?? new DataPlanner(agent, options);
    const reportAtMs = this.#clock.monotonicMs() + DRY_RUN_PROGRESS_MS;
    const planned = await planner.plan(() => this.#clock.monotonicMs() >= reportAtMs);
    if ("kind" in planned) this.#waiting.set(agent.id, { planner, terms, atMs: this.#clock.monotonicMs() });
    return planned;
  }

  /** Removes the planner, so that two requests never use it at once. */
  #take(agentId: string, terms: string): DataPlanner | undefined {
    for (const [id, { atMs }] of this.#waiting)
      if (this.#clock.monotonicMs() - atMs > DRY_RUN_IDLE_MS_MAX) this.#waiting.delete(id);
    const waiting = this.#waiting.get(agentId);
    this.#waiting.delete(agentId);
    return waiting?.terms === terms ? waiting.planner : undefined;
  }
}
