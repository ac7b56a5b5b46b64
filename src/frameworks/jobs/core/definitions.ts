// User operations on jobs: create, update, delete, start and stop.
import { err, ok, type Result } from "../../../kernel/result.ts";
import type { JobDefinition, Schedule, Work } from "../definitions/types.ts";
import type { Job, JobsState, Run } from "./model.ts";
import type { JobRefusal } from "./ports.ts";
import { activeRuns, countEnd, forgetRun, makeRun, startDependents, stopRun } from "./runs.ts";
import { awaitNext } from "./schedules.ts";
import { keepProgress, NO_PROGRESS, type Turn } from "./turn.ts";

export function defineJob(
  turn: Turn,
  wanted: JobDefinition,
  mode: "create" | "replace" | "either",
): Result<Job, JobRefusal> {
  const { state, kept, ports, nowMs } = turn;
  const schedules = wanted.schedules.map((schedule) => ports.calendar.begin(schedule, nowMs));
  const definition = { ...wanted, schedules };
  const { id } = definition;
  const before = state.jobs.get(id);
  if (before !== undefined && mode === "create") return err({ kind: "exists" });
  if (before === undefined && mode === "replace") return err({ kind: "no-job" });
  const refusal = refuseDependencies(state, definition);
  if (refusal !== null) return err(refusal);
  kept.push({ kind: "job", id, value: definition });
  const job = { definition, progress: before?.progress ?? NO_PROGRESS };
  linkJob(state, job);
  const next = keepProgress(turn, job, {
    schedules: beginnings(turn, definition, before),
    met: job.progress.met.filter((met) => definition.dependencies.some((each) => each.id === met)),
  });
  for (const schedule of definition.schedules) awaitNext(turn, next, schedule);
  return ok(next);
}

/** Returns each schedule's checkpoint. An unchanged schedule keeps its checkpoint; a new or changed one starts now. */
function beginnings({ nowMs }: Turn, { schedules }: JobDefinition, before: Job | undefined) {
  return Object.fromEntries(
    schedules.map((schedule) => {
      const old = before?.definition.schedules.find(({ id }) => id === schedule.id);
      const through = old === undefined ? undefined : before?.progress.schedules[schedule.id];
      const isSame = old !== undefined && hasSameTimes(old, schedule);
      return [schedule.id, isSame && through !== undefined ? through : firstFrom(schedule, nowMs)];
    }),
  );
}

function hasSameTimes(a: Schedule, b: Schedule): boolean {
  const isSame =
    (a.cron ?? a.cronText) === (b.cron ?? b.cronText) &&
    a.interval === b.interval &&
    a.timezone === b.timezone;
  return isSame && a.enabled === b.enabled;
}

/** An interval's first occurrence can be exactly now. */
function firstFrom({ interval }: Schedule, nowMs: number): number {
  return interval === undefined ? nowMs : nowMs - 1;
}

/** Adds or replaces the job in the state and updates the dependency index. */
export function linkJob(state: JobsState, job: Job): void {
  const { id, dependencies } = job.definition;
  unlink(state, id);
  state.jobs.set(id, job);
  for (const { id: parent } of dependencies) {
    state.dependents.set(parent, (state.dependents.get(parent) ?? new Set()).add(id));
  }
}

function unlink({ jobs, dependents }: JobsState, id: string): void {
  for (const { id: parent } of jobs.get(id)?.definition.dependencies ?? []) {
    const others = dependents.get(parent);
    others?.delete(id);
    if (others?.size === 0) dependents.delete(parent);
  }
  jobs.delete(id);
}

function refuseDependencies({ jobs }: JobsState, { id, dependencies }: JobDefinition): JobRefusal | null {
  const parents = dependencies.map((dependency) => dependency.id);
  const unknown = parents.filter((parent) => parent !== id && !jobs.has(parent));
  if (unknown.length > 0) return { kind: "unknown-dependencies", ids: unknown };
  const seen = new Set<string>();
  const open = [...parents];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (next === id) return { kind: "cycle", ids: parents };
    if (seen.has(next)) continue;
    seen.add(next);
    for (const dependency of jobs.get(next)?.definition.dependencies ?? []) open.push(dependency.id);
  }
  return null;
}

export function removeJob(turn: Turn, id: string, stopRuns: boolean): Result<Job, JobRefusal> {
  const { state, kept } = turn;
  const job = state.jobs.get(id);
  if (job === undefined) return err({ kind: "no-job" });
  const dependents = [...(state.dependents.get(id) ?? [])];
  if (dependents.length > 0) return err({ kind: "has-dependents", dependents });
  const active = activeRuns(state, id);
  if (active.length > 0 && !stopRuns) return err({ kind: "runs" });
  unlink(state, id);
  kept.push({ kind: "job", id, value: undefined }, { kind: "progress", id, value: undefined });
  for (const hand of active) stopRun(turn, hand, { outcome: "stopped", message: "the job was deleted" });
  for (const runId of [...(state.runsOf.get(id) ?? [])]) {
    if (state.runs.get(runId)?.run.end !== undefined) forgetRun(turn, runId);
  }
  return ok(job);
}

export function startJob(
  turn: Turn,
  id: string,
  furtherArgs: readonly string[] = [],
): Result<Run, JobRefusal> {
  const job = turn.state.jobs.get(id);
  if (job === undefined) return err({ kind: "no-job" });
  const definition = { ...job.definition, run: withArguments(job.definition.run, furtherArgs) };
  return ok(makeRun(turn, { ...job, definition }, { cause: { kind: "request" } }));
}

/** Quotes the arguments for the shell, so that permission to start a job does not allow command injection. */
function withArguments(work: Work, args: readonly string[]): Work {
  if (args.length === 0) return work;
  if (work.cmd === undefined) return { ...work, args: [...(work.args ?? []), ...args] };
  const quoted = args.map((arg) => `'${arg.replaceAll("'", "'\\''")}'`);
  return { ...work, cmd: [work.cmd.trimEnd(), ...quoted].join(" ") };
}

export function markSucceeded(turn: Turn, id: string): Result<Job, JobRefusal> {
  const job = turn.state.jobs.get(id);
  if (job === undefined) return err({ kind: "no-job" });
  countEnd(turn, job, { outcome: "succeeded" });
  startDependents(turn, id);
  return ok(job);
}

export function stopRunOf(turn: Turn, jobId: string, runId: string): Result<Run, JobRefusal> {
  if (!turn.state.jobs.has(jobId)) return err({ kind: "no-job" });
  const hand = turn.state.runs.get(runId);
  if (hand?.run.jobId !== jobId) return err({ kind: "no-run" });
  stopRun(turn, hand, { outcome: "stopped", message: "stopped by a user" });
  return ok(hand.run);
}
