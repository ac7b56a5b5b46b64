// What the recorded tasks of a job or a service imply for its other tasks.
import { isSameConfig } from "../../frameworks/services/core/run-spec.ts";
import type { RunSpec } from "../../frameworks/services/model.ts";
import { maxOf } from "../../kernel/lists.ts";
import { formatVirtualDuration } from "../durations.ts";
import { RUN_TIME_ERROR_MS_MAX } from "./limits.ts";
import { median, type RecordedRun } from "./recorded-runs.ts";

/** Longer than any simulation. */
export const UNTIL_KILLED_MS = 100 * 365 * 86_400_000;

export interface Forecast {
  readonly runsFor: number;
  readonly exitCode?: number;
  readonly outOfMemory?: boolean;
  /** Continues "the tasks of /web". Omitted if the log has the end of this very task. */
  readonly assumption?: string;
}

export interface JobForecast {
  /** For the first tasks after the moment of the fork. */
  readonly next: readonly Forecast[];
  /** For all others. */
  readonly rest: Forecast | undefined;
}

export function repeat({ ms, exit }: RecordedRun): Forecast {
  return { runsFor: exit === undefined ? UNTIL_KILLED_MS : ms, ...exit };
}

/** @param runs oldest first */
export function jobForecast(runs: readonly RecordedRun[]): JobForecast {
  const exited = runs.filter(({ exit }) => exit !== undefined);
  const successMs = exited.filter(({ exit }) => exit?.exitCode === 0).map(({ ms }) => ms);
  const overdueMs = maxOf(
    exited.map(({ ms }) => ms + RUN_TIME_ERROR_MS_MAX),
    -1,
  );
  // A task without an exit is evidence of a hang only if it has outlasted those that exited.
  const conclusive = runs.filter(({ exit, ms }) => exit !== undefined || ms > overdueMs);
  const assumption = "repeat the tasks that the log has after the fork, in order";
  const next = conclusive.filter(({ afterMs }) => afterMs > 0).map((run) => ({ ...repeat(run), assumption }));
  const latest = conclusive.at(-1);
  if (latest?.exit?.exitCode !== 0) return { next, rest: latest && likeLatest(latest) };
  const runsFor = median(successMs) ?? latest.ms;
  return {
    next,
    rest: {
      runsFor,
      assumption: `succeed after ${formatVirtualDuration(runsFor)}, the median of the recorded successes`,
    },
  };
}

/** For a service that is failing at the moment of the fork. */
export function crashForecast(runs: readonly RecordedRun[]): Forecast | undefined {
  const latest = runs.findLast(({ exit, afterMs }) => exit !== undefined && afterMs <= 0);
  return latest && likeLatest(latest);
}

/** A shell exits with these if it cannot run the command. */
const NOT_EXECUTED: readonly (number | undefined)[] = [126, 127];

/** A restart, another count or fewer resources cannot help. Any other change might. */
export function mayEndCrash(crashing: RunSpec, next: RunSpec, { outOfMemory, exitCode }: Forecast): boolean {
  if (crashing.kind !== "app" || next.kind !== "app") return !isSameConfig(crashing, next);
  const [{ cpus, mem, disk }, { definition }] = [crashing.definition, next];
  if (!isSameConfig(crashing, { ...next, definition: { ...definition, cpus, mem, disk } })) return true;
  if (outOfMemory) return definition.mem > mem;
  return (
    !NOT_EXECUTED.includes(exitCode) &&
    (definition.mem > mem || definition.cpus > cpus || definition.disk > disk)
  );
}

/** How long a service's tasks take to become ready. Undefined if the log has no results of their checks. */
export function startupMs(runs: readonly RecordedRun[]): number | undefined {
  const ms = median(runs.flatMap(({ healthyAfterMs }) => healthyAfterMs ?? []));
  // The margin lets a task pass the same check as in the log, instead of the next one.
  return ms && Math.max(0, ms - RUN_TIME_ERROR_MS_MAX);
}

function likeLatest(run: RecordedRun): Forecast {
  const { exit, ms } = run;
  if (exit === undefined)
    return {
      ...repeat(run),
      assumption: "run until they are killed, because the latest recorded task did not exit",
    };
  const how = exit.outOfMemory ? "run out of memory" : `exit with code ${exit.exitCode}`;
  return {
    ...repeat(run),
    assumption: `${how} after ${formatVirtualDuration(ms)}, like the latest recorded task`,
  };
}
