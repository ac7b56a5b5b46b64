// Starts the jobs core, which processes scheduler events, API requests and alarms one step at a time.

import type { Timer } from "../../../kernel/ports.ts";
import type { SchedulerAction } from "../../runtime/core.ts";
import { Outbox } from "../../runtime/outbox.ts";
import { handleAlarms } from "./alarms.ts";
import { defineJob, markSucceeded, removeJob, startJob, stopRunOf } from "./definitions.ts";
import type { Kept } from "./kept.ts";
import { useOffers } from "./launching.ts";
import { SLEEP_MS_MAX } from "./limits.ts";
import type { JobsInput, JobsPorts, RunningJobs } from "./ports.ts";
import { onSubscribed } from "./reconciling.ts";
import { restore } from "./restore.ts";
import { forgetWrongFuture } from "./schedules.ts";
import type { Turn } from "./turn.ts";
import { takeStatus } from "./updates.ts";

/** @param entries the whole store, in any order */
export function startJobs(ports: JobsPorts, entries: Iterable<Kept>): RunningJobs {
  const { clock } = ports;
  const state = restore(entries, clock.wallMs(), ports);
  const outbox = new Outbox<Kept, SchedulerAction>({
    persist: (groups, onBehalfOf) => ports.persist(groups, onBehalfOf),
    send: (actions) => {
      for (const action of coalesce(actions)) ports.send(action);
    },
  });
  let timer: Timer | undefined;
  /** Starts at infinity, so that the first step checks for checkpoints left in the future by a wrong clock. */
  let lastMs = Number.POSITIVE_INFINITY;

  function takeTurn<Answer>(work: (turn: Turn) => Answer): Promise<Answer> {
    if (outbox.error !== undefined) return Promise.reject(outbox.error);
    const nowMs = clock.wallMs();
    const turn: Turn = { state, ports, nowMs, kept: [], actions: [] };
    if (nowMs < lastMs) forgetWrongFuture(turn);
    lastMs = nowMs;
    const answer = work(turn);
    sleep();
    if (turn.kept.length > 0) outbox.auditCurrentRequest();
    return outbox.add({ entries: turn.kept, actions: turn.actions }).then(() => answer);
  }

  function sleep(): void {
    timer?.cancel();
    const next = state.alarms[0]?.at ?? Number.POSITIVE_INFINITY;
    const delay = Math.min(Math.max(next - clock.wallMs(), 0), SLEEP_MS_MAX);
    timer = clock.after(delay, () => void takeTurn(handleAlarms).catch(() => undefined));
  }

  sleep();
  return {
    state: () => state,
    take: (input) => takeTurn((turn) => take(turn, input)),
    define: (definition, mode) => takeTurn((turn) => defineJob(turn, definition, mode)),
    remove: (id, { stopRuns = false } = {}) => takeTurn((turn) => removeJob(turn, id, stopRuns)),
    start: (id, args) => takeTurn((turn) => startJob(turn, id, args)),
    markSucceeded: (id) => takeTurn((turn) => markSucceeded(turn, id)),
    stopRun: (jobId, runId) => takeTurn((turn) => stopRunOf(turn, jobId, runId)),
    onBehalfOf: (request, act) => outbox.onBehalfOf(request, act),
    next: ({ progress }, schedule) => {
      const through = progress.schedules[schedule.id];
      if (!schedule.enabled || through === undefined) return undefined;
      return ports.calendar.next(schedule, Math.max(through, clock.wallMs()));
    },
    stop: (cause) => {
      timer?.cancel();
      outbox.close(cause);
    },
  };
}

/** Keeps only the last `revive` or `suppress` of a batch: one revive serves many runs. */
function coalesce(actions: readonly SchedulerAction[]): readonly SchedulerAction[] {
  const last = actions.findLast(({ kind }) => kind === "revive" || kind === "suppress");
  const others = actions.filter(({ kind }) => kind !== "revive" && kind !== "suppress");
  return last === undefined ? others : [...others, last];
}

function take(turn: Turn, input: JobsInput): void {
  if (input.kind === "subscribed") onSubscribed(turn, input.frameworkId);
  else if (input.kind === "offers") useOffers(turn, input.offers);
  else takeStatus(turn, input.status);
}
