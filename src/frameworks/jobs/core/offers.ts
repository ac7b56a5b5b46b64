// Matches offers to waiting runs, by priority and then by age, and spreads each run's tasks across the offers. A task
// is persisted before it is launched, so that the next leader can reconcile it.

import { AcceptBudget } from "../../../contract/calls/accept.ts";
import { type VolumeListing, VolumePlacement } from "../../../contract/named-volumes.ts";
import type { Offer, OfferOperation } from "../../../contract/types.ts";
import { withGpusLast } from "../../../kernel/agents/gpu-reserve.ts";
import { assert } from "../../../kernel/assert.ts";
import { groupBy, pushAll } from "../../../kernel/lists.ts";
import { ineligibilityOf, refuseSecondsFor } from "../../runtime/eligibility.ts";
import { withSkew } from "../../runtime/steady-time.ts";
import { networkNamesOf } from "../../shared/placement/networks.ts";
import type { RemainingOffer } from "../../shared/placement/place.ts";
import { jobUsesVolumeOptions, volumeRequestsOfJob } from "../definitions/volumes.ts";
import { DECLINE_SECONDS, DECLINE_VOLUME_SECONDS, LAUNCHES_PER_STEP_MAX } from "./limits.ts";
import type { JobsState, Run, RunState, Task } from "./model.ts";
import { hasAbandonedWriter } from "./one-writer.ts";
import type { TaskToPlace } from "./ports.ts";
import { canLaunch, compareByAge, refreshWaiting, refreshWantedRoles } from "./runs.ts";
import { roleOf, type Step, saveTask, taskIdOf } from "./step.ts";

interface OfferPlan {
  readonly offer: Offer;
  remaining: RemainingOffer;
  readonly operations: OfferOperation[];
  readonly budget: AcceptBudget;
}

/** Whether a waiting run has a named volume. */
export function needsVolumes({ waiting, runs }: JobsState): boolean {
  return [...waiting].some((id) => {
    const run = runs.get(id)?.run;
    return run !== undefined && volumeRequestsOfJob(run.jobId, run.work).length > 0;
  });
}

export function handleOffers(step: Step, offers: readonly Offer[], listing?: VolumeListing): void {
  step.state.offerControl.onOffers(offers, step.nowMs);
  const available = offers.map((offer): OfferPlan => {
    return {
      offer,
      remaining: { offer, resources: offer.resources },
      operations: [],
      budget: new AcceptBudget(),
    };
  });
  const hitLaunchLimit = launchAll(step, available, listing);
  const refuseSeconds = hitLaunchLimit
    ? 0
    : needsVolumes(step.state)
      ? DECLINE_VOLUME_SECONDS
      : DECLINE_SECONDS;
  const secondsOf = ({ offer, budget }: OfferPlan) =>
    budget.isFull ? 0 : refuseSecondsFor(offer, refuseSeconds);
  for (const plan of available) {
    const { offer, operations } = plan;
    if (operations.length > 0)
      step.actions.push({
        kind: "accept",
        offerIds: [offer.id.value],
        operations,
        refuseSeconds: secondsOf(plan),
      });
  }
  const unused = available.filter(({ operations }) => operations.length === 0);
  for (const [seconds, plans] of groupBy(unused, secondsOf))
    step.actions.push({
      kind: "decline",
      offerIds: plans.map(({ offer }) => offer.id.value),
      refuseSeconds: seconds,
    });
  refreshWantedRoles(step.state);
}

/** @returns true if the launch limit per step was reached, so the offers may still fit more tasks */
function launchAll(step: Step, available: readonly OfferPlan[], listing: VolumeListing | undefined): boolean {
  const volumes = new VolumePlacement(listing);
  const groups = withGpusLast(available, ({ offer }) => offer);
  let launches = 0;
  /** @returns true if the limit was reached */
  function launchRun(runState: RunState, plans: readonly OfferPlan[]): boolean {
    if (hasAbandonedWriter(step.state, runState.run, listing)) return false;
    let next = 0;
    followLaunches(runState, volumes);
    while (canLaunch(step.state, runState)) {
      if (launches === LAUNCHES_PER_STEP_MAX) return true;
      const used = launchNext(step, runState, plans, next, volumes);
      if (used === undefined) break;
      next = used + 1;
      launches++;
    }
    refreshWaiting(step, runState);
    return false;
  }
  return sortedWaitingRuns(step.state).some((runState) =>
    step.guard(
      () => `the launches of job ${runState.run.jobId}`,
      () => groups.some((plans) => launchRun(runState, plans)),
    ),
  );
}

/** The listing may lack a volume that a launch in progress creates. The run's other tasks follow that launch. */
function followLaunches({ run, tasks }: RunState, volumes: VolumePlacement): void {
  const requests = volumeRequestsOfJob(run.jobId, run.work);
  const live = requests.length === 0 ? undefined : [...tasks.values()].find(({ phase }) => phase === "live");
  if (live !== undefined) volumes.claim(requests, { agent_id: { value: live.agentId }, hostname: live.host });
}

export function sortedWaitingRuns(state: JobsState): readonly RunState[] {
  const runStates = [...state.waiting].flatMap((id) => state.runs.get(id) ?? []);
  return runStates.sort(({ run: a }, { run: b }) => {
    return b.work.priority - a.work.priority || compareByAge(a, b);
  });
}

/**
 * @param first the index of the offer to try first
 * @returns the index of the offer used, or undefined if the task fits none
 */
function launchNext(
  step: Step,
  runState: RunState,
  available: readonly OfferPlan[],
  first: number,
  volumes: VolumePlacement,
): number | undefined {
  const [index = runState.tasks.size] = runState.ready;
  const previous = runState.tasks.get(index);
  assert((previous?.phase ?? "waiting") === "waiting", "a task is launched twice", {
    run: runState.run.id,
    index,
  });
  const request = requestOf(step, runState.run, index, (previous?.attempt ?? 0) + 1);
  const needs = {
    role: roleOf(request.work),
    networks: networkNamesOf(request.work.networks),
    usesVolumeOptions: () => jobUsesVolumeOptions(request.work),
  };
  const requests = volumeRequestsOfJob(request.jobId, request.work);
  for (let tried = 0; tried < available.length; tried++) {
    const offerIndex = (first + tried) % available.length;
    const candidate = available[offerIndex];
    if (candidate === undefined) return undefined;
    if (candidate.budget.isFull || ineligibilityOf(candidate.offer, needs, step.wallMs) !== undefined)
      continue;
    if (volumes.check(requests, candidate.offer) !== null) continue;
    const placement = step.ports.place(candidate.remaining, request);
    if (placement.kind === "rejected" || !candidate.budget.add(placement.operations)) continue;
    volumes.claim(requests, candidate.offer);
    candidate.remaining = placement.remaining;
    pushAll(candidate.operations, placement.operations);
    const task = newLaunchedTask(step, candidate.offer, request, previous);
    saveTask(step, runState, { ...task, ...idBaseOf(runState.run) });
    step.state.reconciler.expect({ taskId: request.taskId, agentId: task.agentId }, step.nowMs);
    return offerIndex;
  }
  return undefined;
}

function idBaseOf({ idBase }: Run): Pick<Task, "idBase"> {
  return idBase === undefined ? {} : { idBase };
}

function requestOf({ state }: Step, run: Run, index: number, attempt: number): TaskToPlace {
  const { id: runId, jobId, work, cause, createdAt } = run;
  const owner = state.jobs.get(jobId)?.definition.labels.owner;
  const taskId = taskIdOf(run, { ...idBaseOf(run), index, attempt });
  const scheduled = cause.kind === "schedule" ? { scheduledAt: cause.at } : {};
  return {
    taskId,
    jobId,
    runId,
    index,
    attempt,
    work,
    createdAt,
    createdBy: run.createdBy,
    owner,
    ...scheduled,
  };
}

function newLaunchedTask(
  step: Step,
  { agent_id, hostname }: Offer,
  { index, attempt }: TaskToPlace,
  previous: Task | undefined,
): Task {
  const task: Task = {
    index,
    attempt,
    failures: previous?.failures ?? 0,
    lost: previous?.lost ?? 0,
    ...(previous?.preemptions === undefined ? {} : { preemptions: previous.preemptions }),
    phase: "live",
    state: "TASK_STAGING",
    agentId: agent_id.value,
    host: hostname,
    launchedAt: step.wallMs,
  };
  return withSkew(task, step);
}
