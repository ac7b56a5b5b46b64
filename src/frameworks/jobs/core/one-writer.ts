// Keeps the tasks that the scheduler starts by itself from writing to a named volume together with earlier ones.
import type { VolumeListing } from "../../../contract/named-volumes.ts";
import { exclusiveStorage, exclusiveVolumes } from "../../shared/definitions/one-writer.ts";
import { mountsOfJob } from "../definitions/volumes.ts";
import type { JobsState, Run, RunState } from "./model.ts";
import { jobOf, parseTaskId, taskIdOf } from "./step.ts";

function exclusiveVolumesOf(
  state: JobsState,
  run: Pick<Run, "jobId" | "work" | "isSubmission">,
): readonly string[] {
  return exclusiveVolumes(mountsOfJob(run.jobId, run.work), jobOf(state, run)?.definition.labels);
}

/** Nothing keeps an unreachable task from writing to shared storage, so such a run must wait for it. */
export function hasExclusiveStorage(state: JobsState, run: Run): boolean {
  return exclusiveStorage(mountsOfJob(run.jobId, run.work), jobOf(state, run)?.definition.labels).length > 0;
}

/** The ids of those runs that write to a volume of the new one. */
export function writersAmong(
  state: JobsState,
  active: readonly RunState[],
  next: Pick<Run, "jobId" | "work">,
): readonly string[] {
  const names = exclusiveVolumesOf(state, next);
  const writes = ({ run }: RunState) => exclusiveVolumesOf(state, run).some((name) => names.includes(name));
  return active.filter(writes).map(({ run }) => run.id);
}

/** A task that was given up as unreachable may have returned with its agent, and runs until it is killed. */
export function hasAbandonedWriter(state: JobsState, run: Run, listing: VolumeListing | undefined): boolean {
  const names = exclusiveVolumesOf(state, run);
  if (names.length === 0 || listing === undefined) return false;
  const isAbandoned = ({ taskId }: { readonly taskId: string }) => {
    const parsed = parseTaskId(taskId);
    if (parsed === undefined || taskIdOf({ jobId: run.jobId, id: parsed.runId }, parsed) !== taskId)
      return false;
    const task = state.runs.get(parsed.runId)?.tasks.get(parsed.index);
    return task?.phase !== "live" || task.attempt !== parsed.attempt;
  };
  return listing.volumes.some(
    ({ name, users, isFree }) => !isFree && names.includes(name) && users.some(isAbandoned),
  );
}
