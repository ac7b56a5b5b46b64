// States the waiting runs as demand, which the master queues.
import type { Demand } from "../../sdk/pure.ts";
import { describeTask } from "../definitions/demand.ts";
import type { JobsState } from "./model.ts";
import { frontOf } from "./queue/front.ts";
import { queuedAt } from "./queue/run-group.ts";
import { launchableCount } from "./runs.ts";

export function demandOf(state: JobsState): readonly Demand[] {
  const front = frontOf(state.waiting.groups()).flatMap(({ id }) => state.runs.get(id) ?? []);
  return front.map((runState) => {
    const { run, tasks, ready } = runState;
    const { backfill, ...demand } = describeTask(run.jobId, run.work);
    const wasPreempted = (index: number) => tasks.get(index)?.preemptions !== undefined;
    return {
      ...demand,
      id: run.id,
      ...(run.createdBy !== undefined && { owner: run.createdBy }),
      count: launchableCount(runState),
      waitingSinceMs: queuedAt(run),
      // A task that has been preempted waits for its turn, or it might never finish.
      ...(backfill === true && ![...ready].some(wasPreempted) && { backfill }),
    };
  });
}
