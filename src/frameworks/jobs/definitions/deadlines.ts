// Metronome's and Chronos' clients read a number in every deadline, and send it back. The largest one stands for "none".
import type { JobDefinition, Schedule } from "./types.ts";

export const NO_DEADLINE_SECONDS = 2 ** 31 - 1;

export function readJobDeadlines(job: JobDefinition): JobDefinition {
  const { maxLaunchDelay, ...run } = job.run;
  return {
    ...job,
    schedules: job.schedules.map(readScheduleDeadline),
    run: maxLaunchDelay === NO_DEADLINE_SECONDS ? run : job.run,
  };
}

export function readScheduleDeadline(schedule: Schedule): Schedule {
  const { startingDeadlineSeconds, ...rest } = schedule;
  return startingDeadlineSeconds === NO_DEADLINE_SECONDS ? rest : schedule;
}
