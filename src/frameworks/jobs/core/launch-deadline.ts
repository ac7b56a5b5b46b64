// The time by which a run must have launched a task. It has one only if the job's owner has set it.
import { toSteady } from "../../runtime/steady-time.ts";
import type { JobDefinition } from "../definitions/types.ts";
import type { JobsState, Run } from "./model.ts";
import { setAlarm } from "./step.ts";

/** A number, because the schema of a run requires one. */
export const NO_DEADLINE = Number.MAX_SAFE_INTEGER;

export function launchDeadlineOf(
  { run, schedules }: JobDefinition,
  { createdAt, cause }: Pick<Run, "createdAt" | "cause">,
): number {
  const deadline = after(createdAt, run.maxLaunchDelay);
  if (cause.kind !== "schedule") return deadline;
  const schedule = schedules.find(({ id }) => id === cause.scheduleId);
  return Math.min(deadline, after(cause.at, schedule?.startingDeadlineSeconds));
}

function after(atMs: number, seconds: number | undefined): number {
  return seconds === undefined ? NO_DEADLINE : atMs + seconds * 1_000;
}

export function setLaunchAlarm(state: JobsState, run: Run): void {
  if (run.end === undefined && run.launchBy !== NO_DEADLINE)
    setAlarm(state, { at: toSteady(run, run.launchBy), kind: "launch-deadline", runId: run.id });
}
