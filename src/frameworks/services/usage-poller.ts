// Reads the usage of the autoscaled services from the masters, and passes it to the core.
import { USAGE_FINE_STEP_MS } from "../../contract/usage/limits.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { Namespaces } from "../shared/definitions/namespaces.ts";
import { growthRefusal } from "./api/guards/namespaces.ts";
import type { AutoscaledSpec, RunningServices, UsageReport } from "./core/ports.ts";

/** The masters run few usage queries at a time, and users need theirs too. */
const QUERIES_IN_FLIGHT = 4;

export interface UsagePollerOptions {
  readonly services: Pick<RunningServices, "autoscaled" | "autoscale">;
  readonly clock: Clock;
  readonly namespaces: () => Namespaces;
  readonly fetchUsage: (service: string, agentIds: readonly string[]) => Promise<UsageReport["tasks"]>;
}

/** @returns a function that stops the polling */
export function pollUsage({ services, clock, namespaces, fetchUsage }: UsagePollerOptions): () => void {
  let isStopped = false;
  let timer = clock.after(USAGE_FINE_STEP_MS, poll);

  async function poll(): Promise<void> {
    const queue = services.autoscaled().toReversed();
    const work = async (): Promise<void> => {
      for (let next = queue.pop(); next !== undefined && !isStopped; next = queue.pop()) await report(next);
    };
    await Promise.all(Array.from({ length: QUERIES_IN_FLIGHT }, work));
    if (!isStopped) timer = clock.after(USAGE_FINE_STEP_MS, poll);
  }

  async function report({ spec, agentIds }: AutoscaledSpec): Promise<void> {
    const specId = spec.definition.id;
    const usage = await (agentIds.length === 0 ? Promise.resolve({}) : fetchUsage(specId, agentIds)).then(
      (tasks) => ({ tasks }),
      (error: unknown) => ({ tasks: {}, error: `cannot read the usage: ${errorMessage(error)}` }),
    );
    // It fails if the term has ended, or if the store is full, which the problem list reports.
    await services
      .autoscale({ specId, ...usage, refusal: growthRefusal(spec, namespaces()) })
      .catch(() => undefined);
  }

  return () => {
    isStopped = true;
    timer.cancel();
  };
}
