// Matches offers to waiting runs, by priority and then by age, and spreads each run's tasks across the offers. A task
// is persisted before it is launched, so that the next leader can reconcile it. An offer that names a run is only for
// that run, and a gang launches only from such offers.

import { AcceptBudget } from "../../../contract/calls/accept.ts";
import { type VolumeListing, VolumePlacement } from "../../../contract/named-volumes.ts";
import type { Offer, OfferOperation } from "../../../contract/types.ts";
import type { Address } from "../../../kernel/address.ts";
import { assert } from "../../../kernel/assert.ts";
import { groupBy, maxOf, pushAll } from "../../../kernel/lists.ts";
import { withGpusLast } from "../../../placement/gpu-reserve.ts";
import { ineligibilityOf, refuseSecondsFor } from "../../runtime/eligibility.ts";
import { withSkew } from "../../runtime/steady-time.ts";
import { networkNamesOf } from "../../shared/placement/networks.ts";
import type { RemainingOffer } from "../../shared/placement/place.ts";
import { jobUsesVolumeOptions, volumeRequestsOfJob } from "../definitions/volumes.ts";
import { DECLINE_SECONDS, DECLINE_VOLUME_SECONDS, LAUNCHES_PER_STEP_MAX } from "./limits.ts";
import type { JobsState, Run, RunState, Task } from "./model.ts";
import { hasAbandonedWriter } from "./one-writer.ts";
import type { TaskPlacement, TaskToPlace } from "./ports.ts";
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
    budget.isFull || offer.demand_id !== undefined ? 0 : refuseSecondsFor(offer, refuseSeconds);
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
  const byRun = groupBy(available, ({ offer }) => offer.demand_id);
  const ordinary = withGpusLast(byRun.get(undefined) ?? [], ({ offer }) => offer);
  let launches = 0;
  /** @returns true if the limit was reached */
  function launchRun(runState: RunState, plans: readonly OfferPlan[]): boolean {
    if (plans.length === 0 || hasAbandonedWriter(step.state, runState.run, listing)) return false;
    let next = 0;
    followLaunches(runState, volumes);
    const isGang = runState.run.work.gang === true;
    if (isGang && canLaunch(step.state, runState)) launches += launchGang(step, runState, plans, volumes);
    while (!isGang && canLaunch(step.state, runState)) {
      if (launches >= LAUNCHES_PER_STEP_MAX) return true;
      const used = launchNext(step, runState, plans, next, volumes);
      if (used === undefined) break;
      next = used + 1;
      launches++;
    }
    refreshWaiting(step, runState);
    return false;
  }
  const launch = (runState: RunState, plans: readonly OfferPlan[]) =>
    step.guard(
      () => `the launches of job ${runState.run.jobId}`,
      () => launchRun(runState, plans),
    );
  const waiting = sortedWaitingRuns(step.state);
  return (
    waiting.some((runState) => launch(runState, byRun.get(runState.run.id) ?? [])) ||
    waiting.some(
      (runState) => runState.run.work.gang !== true && ordinary.some((plans) => launch(runState, plans)),
    )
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
  const id = nextId(runState.run, index, previous, attemptAfter(previous));
  const request = requestOf(step, runState.run, id);
  for (let tried = 0; tried < available.length; tried++) {
    const offerIndex = (first + tried) % available.length;
    const plan = available[offerIndex];
    if (plan === undefined) return undefined;
    const placement = plan.budget.isFull ? undefined : place(step, plan.remaining, request, volumes);
    if (placement === undefined || !plan.budget.add(placement.operations)) continue;
    record(step, runState, { id, plan, placement }, volumes);
    return offerIndex;
  }
  return undefined;
}

/** Launches all tasks or none. @returns the number of launches */
function launchGang(
  step: Step,
  runState: RunState,
  plans: readonly OfferPlan[],
  volumes: VolumePlacement,
): number {
  // Each task needs the addresses of all, which only their placement gives.
  const draft = placeGang(step, runState, plans, volumes, []);
  if (draft.length < runState.run.work.instances) return 0;
  const peers = draft.flatMap(({ placement }) => placement.address ?? []);
  for (const each of placeGang(step, runState, plans, volumes, peers)) record(step, runState, each, volumes);
  return draft.length;
}

/** Fills one agent after the other. */
function placeGang(
  step: Step,
  { run, tasks }: RunState,
  plans: readonly OfferPlan[],
  volumes: VolumePlacement,
  peers: readonly Address[],
): readonly Placed[] {
  const attempt = maxOf([...tasks.values()].map(attemptAfter), 1);
  const placed: Placed[] = [];
  for (const plan of plans) {
    let { remaining } = plan;
    while (placed.length < run.work.instances) {
      const id = nextId(run, placed.length, tasks.get(placed.length), attempt);
      const placement = place(step, remaining, { ...requestOf(step, run, id), peers }, volumes);
      if (placement === undefined) break;
      placed.push({ id, plan, placement });
      remaining = placement.remaining;
    }
  }
  return placed;
}

type AttemptId = Pick<Task, "index" | "attempt" | "idBase">;

interface Placed {
  readonly id: AttemptId;
  readonly plan: OfferPlan;
  readonly placement: Extract<TaskPlacement, { kind: "placed" }>;
}

function place(
  step: Step,
  remaining: RemainingOffer,
  request: TaskToPlace,
  volumes: VolumePlacement,
): Placed["placement"] | undefined {
  const { jobId, work } = request;
  const needs = {
    role: roleOf(work),
    networks: networkNamesOf(work.networks),
    usesVolumeOptions: () => jobUsesVolumeOptions(work),
  };
  if (ineligibilityOf(remaining.offer, needs, step.wallMs) !== undefined) return undefined;
  if (volumes.check(volumeRequestsOfJob(jobId, work), remaining.offer) !== null) return undefined;
  const placement = step.ports.place(remaining, request);
  return placement.kind === "placed" ? placement : undefined;
}

function record(
  step: Step,
  runState: RunState,
  { id, plan, placement }: Placed,
  volumes: VolumePlacement,
): void {
  const { run, tasks } = runState;
  volumes.claim(volumeRequestsOfJob(run.jobId, run.work), plan.offer);
  plan.remaining = placement.remaining;
  pushAll(plan.operations, placement.operations);
  const task = newLaunchedTask(step, plan.offer, id, tasks.get(id.index));
  saveTask(step, runState, task);
  step.state.reconciler.expect({ taskId: taskIdOf(run, id), agentId: task.agentId }, step.nowMs);
}

function attemptAfter(previous: Task | undefined): number {
  return previous === undefined ? 1 : previous.attempt + Number(previous.isUnstarted !== true);
}

/** Every launch gets a new task id, also if it repeats an attempt. */
function nextId(run: Run, index: number, previous: Task | undefined, attempt: number): AttemptId {
  const used = previous === undefined ? 0 : (previous.idBase ?? 0) + previous.attempt;
  const idBase = Math.max(run.idBase ?? 0, used + 1 - attempt);
  return { index, attempt, ...(idBase > 0 && { idBase }) };
}

function requestOf({ state }: Step, run: Run, id: AttemptId): TaskToPlace {
  const { id: runId, jobId, work, cause, createdAt, createdBy } = run;
  const { index, attempt } = id;
  const owner = state.jobs.get(jobId)?.definition.labels.owner;
  const scheduled = cause.kind === "schedule" ? { scheduledAt: cause.at } : {};
  return {
    taskId: taskIdOf(run, id),
    jobId,
    runId,
    index,
    attempt,
    work,
    createdAt,
    createdBy,
    owner,
    ...scheduled,
  };
}

function newLaunchedTask(
  step: Step,
  { agent_id, hostname }: Offer,
  id: AttemptId,
  previous: Task | undefined,
): Task {
  const task: Task = {
    ...id,
    failures: previous?.failures ?? 0,
    lost: previous?.lost ?? 0,
    ...(previous?.preemptions === undefined ? {} : { preemptions: previous.preemptions }),
    ...(previous?.drains === undefined ? {} : { drains: previous.drains }),
    phase: "live",
    state: "TASK_STAGING",
    agentId: agent_id.value,
    host: hostname,
    launchedAt: step.wallMs,
  };
  return withSkew(task, step);
}
