// States the waiting runs as demand, for which the master may preempt other tasks.
import type { Demand } from "../../sdk/pure.ts";
import { volumeRequestsOfJob } from "../definitions/volumes.ts";
import type { JobsState } from "./model.ts";
import { sortedWaitingRuns } from "./offers.ts";
import type { JobsPorts } from "./ports.ts";
import { launchableCount } from "./runs.ts";
import { roleOf } from "./step.ts";

export function demandOf(
  state: JobsState,
  { constraintsOf }: Pick<JobsPorts, "constraintsOf">,
): readonly Demand[] {
  return sortedWaitingRuns(state).map((runState) => {
    const { jobId, work } = runState.run;
    const { cpus, mem, disk, gpus, priority } = work;
    return {
      name: jobId,
      role: roleOf(work),
      count: launchableCount(runState),
      priority,
      resources: { cpus, mem, disk, gpus },
      namedVolumes: volumeRequestsOfJob(jobId, work),
      constraints: [constraintsOf(work)],
    };
  });
}
