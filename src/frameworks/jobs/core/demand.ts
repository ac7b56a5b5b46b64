// States the waiting runs as demand, which the master queues.
import type { Demand } from "../../sdk/pure.ts";
import { volumeRequestsOfJob } from "../definitions/volumes.ts";
import type { JobsState, RunState } from "./model.ts";
import { sortedWaitingRuns } from "./offers.ts";
import type { JobsPorts } from "./ports.ts";
import { launchableCount } from "./runs.ts";
import { roleOf } from "./step.ts";

export function demandOf(
  state: JobsState,
  { constraintsOf }: Pick<JobsPorts, "constraintsOf">,
): readonly Demand[] {
  return sortedWaitingRuns(state).map((runState) => {
    const { id, jobId, work, createdAt } = runState.run;
    const { cpus, mem, disk, gpus, priority } = work;
    return {
      name: jobId,
      role: roleOf(work),
      count: launchableCount(runState),
      priority,
      resources: { cpus, mem, disk, gpus },
      namedVolumes: volumeRequestsOfJob(jobId, work),
      constraints: [constraintsOf(work)],
      id,
      waitingSinceMs: createdAt,
      ...queueFieldsOf(runState),
    };
  });
}

/** A task that has been preempted waits for its turn, or it might never finish. */
function queueFieldsOf({ run, tasks, ready }: RunState): Partial<Demand> {
  const { gang, colocateBy, backfill, timeLimitSeconds, taskKillGracePeriodSeconds = 0 } = run.work;
  const wasPreempted = (index: number) => tasks.get(index)?.preemptions !== undefined;
  return {
    ...(gang === true && { gang }),
    ...(colocateBy !== undefined && { colocateBy }),
    ...(timeLimitSeconds !== undefined && {
      timeLimitSeconds: timeLimitSeconds + taskKillGracePeriodSeconds,
    }),
    ...(backfill === true && ![...ready].some(wasPreempted) && { backfill }),
  };
}
