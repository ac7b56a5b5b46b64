// Matches offers to waiting runs, by priority and then by age, and gives each task the offer that it fits best. A task
// is persisted before it is launched, so that the next leader can reconcile it. An offer that names a run is only for
// that run, and a gang launches only from such offers.

import { AcceptBudget } from "../../../contract/calls/accept.ts";
import { type VolumeListing, VolumePlacement } from "../../../contract/named-volumes.ts";
import type { Offer, OfferOperation } from "../../../contract/types.ts";
import type { Address } from "../../../kernel/address.ts";
import { offeredName } from "../../../kernel/agents/name.ts";
import { assert } from "../../../kernel/assert.ts";
import { maxOf, pushAll } from "../../../kernel/lists.ts";
import { matchRegex } from "../../../placement/constraints/regex.ts";
import type { Loads } from "../../../placement/load.ts";
import { type Candidate, placeOnBest } from "../../../placement/rank.ts";
import { fitsInto } from "../../../placement/room.ts";
import { Shortlist } from "../../../placement/shortlist.ts";
import { withSkew } from "../../runtime/steady-time.ts";
import { candidateOf, loadsOf } from "../../sdk/placement/loads.ts";
import {
  checkOffer,
  type OpenOffer,
  offerForVolumes,
  openOffer,
  refuseSecondsFor,
} from "../../sdk/placement/offer.ts";
import { needsOfTask } from "../definitions/demand.ts";
import { volumeRequestsOfJob } from "../definitions/volumes.ts";
import { DECLINE_SECONDS, DECLINE_VOLUME_SECONDS, LAUNCHES_PER_STEP_MAX } from "./limits.ts";
import type { JobsState, Run, RunState, Task } from "./model.ts";
import { hasAbandonedWriter } from "./one-writer.ts";
import { pinsImage } from "./pins/image-digest.ts";
import type { TaskPlacement, TaskToPlace } from "./ports.ts";
import { compareByTurn, inTurn } from "./queue/run-group.ts";
import { failedAgentsOf } from "./queue/sample.ts";
import { canLaunch, launchableCount, refreshWaiting, refreshWantedRoles } from "./runs.ts";
import { jobOf, type Step, saveTask, taskIdOf } from "./step.ts";

interface OfferPlan extends Candidate {
  readonly offer: Offer;
  remaining: OpenOffer;
  readonly operations: OfferOperation[];
  readonly budget: AcceptBudget;
}

/** Whether a waiting run has a named volume. */
export function needsVolumes({ waiting }: JobsState): boolean {
  return waiting.groups().some(({ hasVolumes }) => hasVolumes);
}

export function handleOffers(step: Step, offers: readonly Offer[], listing?: VolumeListing): void {
  // A grant bypasses the allocator. It uses up no sample and leaves no filter, so it needs no further REVIVE.
  const ordinary = offers.filter(({ demand_id }) => demand_id === undefined);
  step.state.offerControl.onOffers(ordinary, step.nowMs);
  const available = offers.map((offer): OfferPlan => {
    const remaining = openOffer(offer);
    return {
      offer,
      ...candidateOf(remaining),
      remaining,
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
    // A launch lets the role ask for another sample, because a limit may have cut this one short.
    if (operations.length > 0)
      step.state.offerControl.onProgress(offer.allocation_info?.role ?? "*", step.nowMs);
  }
  const unused = available.filter(({ operations }) => operations.length === 0);
  for (const [seconds, plans] of Map.groupBy(unused, secondsOf))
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
  const byRun = Map.groupBy(available, ({ offer }) => offer.demand_id);
  const ordinary = byRun.get(undefined) ?? [];
  const loads = loadsOf(available.map(({ offer }) => offer));
  const shortlist = new Shortlist(ordinary, loads);
  let launches = 0;
  /** @returns true if the limit was reached */
  function launchRun(runState: RunState, plans: readonly OfferPlan[]): boolean {
    if (plans.length === 0 || hasAbandonedWriter(step.state, runState.run, listing)) return false;
    followLaunches(runState, volumes);
    if (canLaunch(step.state, runState))
      launches +=
        runState.run.work.gang === true
          ? launchGang(step, runState, plans, volumes)
          : launchArray(
              step,
              runState,
              { plans, loads, ...(plans === ordinary && { shortlist }) },
              volumes,
              LAUNCHES_PER_STEP_MAX - launches,
            );
    refreshWaiting(step, runState);
    return launches >= LAUNCHES_PER_STEP_MAX && canLaunch(step.state, runState);
  }
  function launch(run: Run, plans: readonly OfferPlan[]): boolean {
    const runState = step.state.runs.get(run.id);
    return runState !== undefined && guardRun(step, run, () => launchRun(runState, plans)) === true;
  }
  const named = [...byRun.keys()].flatMap((id) => step.state.waiting.get(id ?? "") ?? []);
  if (named.sort(compareByTurn).some((run) => launch(run, byRun.get(run.id) ?? []))) return true;
  for (const run of candidatesFor(step, ordinary)) if (launch(run, ordinary)) return true;
  return false;
}

function guardRun<Value>(step: Step, { jobId }: Run, work: () => Value): Value | undefined {
  return step.guard(() => `the launches of job ${jobId}`, work);
}

/** Yields the runs that may fit what is left of the offers, in the order of the queue. */
function candidatesFor(step: Step, plans: readonly OfferPlan[]): Iterable<Run> {
  if (plans.length === 0) return [];
  const context = { wallMs: step.wallMs, matches: matchRegex };
  const fits = ({ jobId, work }: Run): boolean => {
    const needs = needsOfTask(jobId, work);
    return plans.some(
      ({ remaining, budget }) =>
        !budget.isFull && fitsInto(needs, remaining.room) && checkOffer(needs, remaining, context) === null,
    );
  };
  return inTurn(
    step.state.waiting.groups().filter(({ task }) => task.gang !== true),
    // Even a run that does not fit must claim its volumes for `followLaunches`.
    (run, { hasVolumes }) => hasVolumes || guardRun(step, run, () => fits(run)) !== false,
  );
}

/** The listing may lack a volume that a launch in progress creates. The run's other tasks follow that launch. */
function followLaunches({ run, tasks }: RunState, volumes: VolumePlacement): void {
  const requests = volumeRequestsOfJob(run.jobId, run.work);
  const live =
    requests.length === 0
      ? undefined
      : tasks
          .values()
          .find(({ phase, unreachableSince }) => phase === "live" && unreachableSince === undefined);
  if (live !== undefined) volumes.claim(requests, { agent_id: { value: live.agentId }, hostname: live.host });
}

interface Offered {
  readonly plans: readonly OfferPlan[];
  readonly loads: Loads;
  /** The offers in ranked order, so that thousands of single runs need not each rank them again. */
  readonly shortlist?: Shortlist<OfferPlan>;
}

/** @returns the number of launches */
function launchArray(
  step: Step,
  runState: RunState,
  { plans, loads, shortlist }: Offered,
  volumes: VolumePlacement,
  limit: number,
): number {
  const count = Math.max(0, Math.min(limit, launchableCount(runState)));
  const needs = needsOfTask(runState.run.jobId, runState.run.work);
  const [workload, context] = [
    { needs, replicas: [], loads },
    { wallMs: step.wallMs, matches: matchRegex },
  ];
  const fits = ({ remaining, budget }: OfferPlan) =>
    !budget.isFull && fitsInto(needs, remaining.room) && checkOffer(needs, remaining, context) === null;
  const hasVolumes = volumeRequestsOfJob(runState.run.jobId, runState.run.work).length > 0;
  const failed = failedAgentsOf(runState);
  const isPreferred = ({ place }: OfferPlan) => !failed.includes(place.agentId);
  const fitting =
    hasVolumes || shortlist === undefined
      ? plans.filter(fits)
      : shortlist.for(workload, count, fits, isPreferred);
  const candidates = fitting.map((plan) => ({
    plan,
    place: plan.place,
    hasGpus: plan.hasGpus,
    isPreferred: isPreferred(plan),
  }));
  return placeOnBest(candidates, workload, count, ({ plan }) => {
    if (!fits(plan) || !launchNext(step, runState, plan, volumes)) return "never";
    loads.count(plan.place.agentId, needs.resources);
    return "placed";
  });
}

function launchNext(step: Step, runState: RunState, plan: OfferPlan, volumes: VolumePlacement): boolean {
  const [index = runState.tasks.size] = runState.ready;
  const previous = runState.tasks.get(index);
  assert((previous?.phase ?? "waiting") === "waiting", "a task is launched twice", {
    run: runState.run.id,
    index,
  });
  const id = nextId(runState.run, index, previous, attemptAfter(previous));
  const placement = place(step, plan.remaining, requestOf(step, runState.run, id), volumes);
  if (placement === undefined || !plan.budget.add(placement.operations)) return false;
  record(step, runState, { id, plan, placement }, volumes);
  return true;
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
  remaining: OpenOffer,
  request: TaskToPlace,
  volumes: VolumePlacement,
): Placed["placement"] | undefined {
  const { jobId, work } = request;
  const requests = volumeRequestsOfJob(jobId, work);
  if (
    requests.length > 0 &&
    volumes.check(requests, offerForVolumes(remaining, needsOfTask(jobId, work))) !== null
  )
    return undefined;
  const placement = step.ports.place(remaining, request, step.wallMs);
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

function requestOf(step: Step, run: Run, id: AttemptId): TaskToPlace {
  const { state } = step;
  const { id: runId, jobId, work, cause, createdAt, createdBy } = run;
  const { index, attempt } = id;
  const {
    owner,
    TEPUI_FORWARD_LOGS: forwardLogs,
    TEPUI_TOP_GROUP: topGroup,
  } = jobOf(state, run)?.definition.labels ?? {};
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
    topGroup,
    forwardLogs,
    lostSeconds: state.runs.get(runId)?.tasks.get(index)?.lostSeconds,
    ...(pinsImage(step, run) && { imagePin: { digest: run.imageDigest } }),
    ...scheduled,
  };
}

function newLaunchedTask(step: Step, offer: Offer, id: AttemptId, previous: Task | undefined): Task {
  const task: Task = {
    ...id,
    failures: previous?.failures ?? 0,
    lost: previous?.lost ?? 0,
    ...(previous?.preemptions === undefined ? {} : { preemptions: previous.preemptions }),
    ...(previous?.lostSeconds === undefined ? {} : { lostSeconds: previous.lostSeconds }),
    ...(previous?.drains === undefined ? {} : { drains: previous.drains }),
    phase: "live",
    state: "TASK_STAGING",
    agentId: offer.agent_id.value,
    host: offer.hostname,
    ...offeredName(offer),
    launchedAt: step.wallMs,
  };
  return withSkew(task, step);
}
