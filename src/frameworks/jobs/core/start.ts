// Starts the jobs core, which processes scheduler events, API requests and alarms one step at a time.

import type { Timer } from "../../../kernel/ports.ts";
import type { SchedulerAction } from "../../runtime/core.ts";
import { Outbox } from "../../runtime/outbox.ts";
import { adjustToRestore, adopt, classify } from "./adoption.ts";
import { handleAlarms, nextAlarms } from "./alarms.ts";
import { demandOf } from "./demand.ts";
import { SLEEP_MS_MAX } from "./limits.ts";
import { confineRoles } from "./namespace-roles.ts";
import { handleOffers, needsVolumes } from "./offers.ts";
import { defineJob, markSucceeded, removeJob, startJob, stopJobRun } from "./operations.ts";
import type { JobsInput, JobsPorts, RunningJobs } from "./ports.ts";
import { onSubscribed } from "./reconciliation.ts";
import { restoreJobsState } from "./restore.ts";
import { resetFutureCheckpoints } from "./schedules.ts";
import { handleStatusUpdate } from "./status-updates.ts";
import type { Step } from "./step.ts";
import type { JobsStoreEntry } from "./store-entries.ts";

/** @param entries the whole store, in any order */
export function startJobs(ports: JobsPorts, entries: Iterable<JobsStoreEntry>): RunningJobs {
  const { clock } = ports;
  const state = restoreJobsState(entries, clock.now().nowMs, ports);
  const outbox = new Outbox<JobsStoreEntry, SchedulerAction>({
    persist: (groups, onBehalfOf) => ports.persist(groups, onBehalfOf),
    send: (actions) => {
      for (const action of coalesce(actions)) ports.send(action);
      ports.refreshDemand?.();
    },
  });
  let timer: Timer | undefined;
  /** Starts at infinity, so that the first step checks for checkpoints left in the future by a wrong clock. */
  let lastMs = Number.POSITIVE_INFINITY;

  function runStep<Value>(apply: (step: Step) => Value): Promise<Value> {
    if (outbox.error !== undefined) return Promise.reject(outbox.error);
    const step: Step = { state, ports, ...clock.now(), writes: [], actions: [] };
    if (step.wallMs < lastMs) resetFutureCheckpoints(step);
    lastMs = step.wallMs;
    const result = apply(step);
    resetTimer();
    if (step.writes.length > 0) outbox.auditCurrentRequest();
    return outbox.add({ entries: step.writes, actions: step.actions }).then(() => result);
  }

  function resetTimer(): void {
    timer?.cancel();
    const delay = Math.min(Math.max(nextAlarms(state, clock.now()).inMs, 0), SLEEP_MS_MAX);
    timer = clock.after(delay, () => void runStep(handleAlarms).catch(() => undefined));
  }

  const { counterBase = 0, isNew = false } = ports.restore ?? {};
  if (isNew) runStep((step) => adjustToRestore(step, counterBase)).catch(() => undefined);
  resetTimer();
  return {
    state: () => state,
    adopter: {
      classify: (task) => classify(state, task),
      adopt: (survivors) => runStep((step) => adopt(step, survivors, counterBase)),
    },
    handle: (input) => runStep((step) => handleInput(step, input)),
    needsVolumes: () => needsVolumes(state),
    demand: () => demandOf(state, ports),
    define: (definition, mode) => runStep((step) => defineJob(step, definition, mode)),
    remove: (id, { stopRuns = false } = {}) => runStep((step) => removeJob(step, id, stopRuns)),
    start: (id, args) => runStep((step) => startJob(step, id, args)),
    markSucceeded: (id) => runStep((step) => markSucceeded(step, id)),
    stopRun: (jobId, runId) => runStep((step) => stopJobRun(step, jobId, runId)),
    onBehalfOf: (request, act) => outbox.onBehalfOf(request, act),
    next: ({ progress }, schedule) => {
      const checkpoint = progress.schedules[schedule.id];
      if (!schedule.enabled || checkpoint === undefined) return undefined;
      return ports.calendar.next(schedule, Math.max(checkpoint, clock.wallMs()));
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

function handleInput(step: Step, input: JobsInput): void {
  if (input.kind === "subscribed") onSubscribed(step, input.frameworkId);
  else if (input.kind === "namespaces") confineRoles(step, input.namespaces);
  else if (input.kind === "offers") handleOffers(step, input.offers, input.volumes);
  else handleStatusUpdate(step, input.status);
}
