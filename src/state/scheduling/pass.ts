// The scheduling pass decides what happens to work that waits.
//
// Most tasks start from the allocator's ordinary offers. Offers alone starve a large task, cannot start a gang, and take
// nothing back from a role that has too much. Frameworks therefore state their waiting tasks as *demand*, and the leader
// runs this pass over it after each change. Each demand gets a turn (turn.ts), unless it rests (resting.ts). A turn ends in the
// first of these that applies:
//
//   - The tasks fit into unused resources, and are left to ordinary offers.
//   - The tasks get a *grant*: room that only their framework is offered. Victims are preempted for it if necessary.
//   - The demand is blocked. If it is the first of its role, it gets a *hold*, which collects resources as tasks end.
//
// While runs of several users wait, recent usage orders them (shares/queue-order.ts). They then share one hold, and get
// grants for the resources that they compete for (shares/contest.ts).
// Other tasks may use held resources as *backfill* if they end before the holder starts, or agree to be preempted then.
// The shortest go first, and some may delay the holder for a bounded time (holds/exceptions.ts).
// A long-running task that ends leaves a *restart hold*, which only its replacement may use (restarts/model.ts).
// Demand for revocable resources gets no turn, and waits for ordinary offers.
// The pass only returns events. grants/advance.ts then notifies and kills a grant's victims, and offers its resources.
// If the framework launches nothing into them, the demand avoids that agent (demand/unused-grants.ts).
//
// An example, which test/unit/state/queue/pass-example.test.ts runs. One agent has 4 CPUs.
//
//     0 s  "etl" needs 2 CPUs for at most 100 s. It fits, and starts from an ordinary offer.
//     1 s  "train", a gang of two tasks with 2 CPUs each, is blocked. It gets a hold on all 4 CPUs, to start at 100 s.
//     2 s  "long" needs 1 CPU, without a time limit. Two CPUs are idle, but it would delay "train", so it waits.
//     3 s  "short" needs 1 CPU for at most 60 s. It will end in time, so it is granted a held CPU.
//     4 s  "eager" is like "long", but agrees to be preempted. It is granted the other held CPU.
//   100 s  "etl" ends. The hold becomes a grant whose victim is "eager", and "train" starts a second later.
//   151 s  "train" ends. "long" starts, and "eager" starts again.
//
// Each directory imports only those above it in this list:
//
//   demand/   what frameworks ask for, and which agents suit it
//   restarts/ what is held for the replacements of long-running tasks
//   shares/   what each role uses and may claim, and the order of the queue
//   holds/    where and when a blocked demand can start
//   victims/  the search for room, with or without victims
//   grants/   the life of a grant, from the notice to the launch
//   log/      how events change the state
//   queue-index/ what the leader retains between passes, so that it skips most turns and passes
// src/explain/queue says why work waits and when it will start, by running this code.

import type { Resources } from "../../allocator/index.ts";
import { type AgentId, asMillis, type FrameworkId } from "../../kernel/ids.ts";
import type { Context } from "../commands.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { Event } from "../events.ts";
import { hasLeft } from "../health/agent-loss.ts";
import type { ClusterState } from "../model.ts";
import { isRun, regularDemands, wholeOf } from "./demand/demands.ts";
import { Grants } from "./grants/grants.ts";
import { Holds, staleHolds } from "./holds/holds.ts";
import { FIRST_REQUEST_WAIT_MS, FRONT_MISSES_MAX, PASS_WORK_MAX } from "./limits.ts";
import { type RestartEvent, restartEvents } from "./restarts/model.ts";
import { reviewRestartHolds } from "./restarts/review.ts";
import { allRest, rests } from "./resting.ts";
import { laterSearchAt, SearchSchedule } from "./schedule.ts";
import { Claimant } from "./shares/claimant.ts";
import { queueShares } from "./shares/claims.ts";
import { isContested, type OrderContext, shortestFirst } from "./shares/queue-order.ts";
import { RecentUsage } from "./shares/recent-usage.ts";
import type { Shares } from "./shares/shares.ts";
import { type Waiting, waitingDemands, waitingGuarantees } from "./shares/waiting.ts";
import { type Due, launchesFromOffers, type Pass, retryGang, serve, Turn } from "./turn.ts";
import { Misses } from "./victims/misses.ts";
import { preemptRestartHolds } from "./victims/restart-holds.ts";
import { recentOffers } from "./victims/room.ts";

type PassContext = Pick<Context, "wall" | "searches"> & OrderContext;

/** Decides the `preempt` command. */
export function decideSchedulingPass(state: ClusterState, context: PassContext): Decision {
  const schedule = context.searches ?? new SearchSchedule();
  const events = runPass(state, context, schedule);
  // The leader may discard the events, if they do not fit into its entry.
  if (events.length > 0) schedule.wake();
  return accepted(events);
}

function runPass(state: ClusterState, context: PassContext, schedule: SearchSchedule): readonly Event[] {
  const wasBehind = schedule.startPass(context.now, state.offers.size > 0);

  // 1. List the waiting work, and select what is due for a turn. Release the restart holds that are over.
  const { demands, guarantees, due, hasStaleHolds } = listWaiting(state, context, schedule);
  const reviewed = reviewRestartHolds(state, context.now);
  if (due.length === 0 && !hasStaleHolds) return reviewed;

  // 2. Compute the usage as it will be after the grants in progress, and release the holds that are no longer needed.
  const { review, round } = schedule;
  const shares = queueShares(state, context.now, schedule.constraints, review?.agents);
  if (!hasStaleHolds && allRest({ shares, review, round }, [...demands, ...guarantees])) return reviewed;
  const pass = openPass(shares, context, schedule, demands);

  // 3. Grant the replacements of long-running tasks what is held for them.
  const queued = serveRestarts(pass, due);

  // 4. Give each other demand its turn, in the order of the queue, until the pass reaches its limits.
  const isPartial = wasBehind || demands.some(({ progress }) => progress.dueAt > context.now);
  if (isPartial && pass.holds.order.isContested) serveFront(pass, demands);
  const blocked = takeTurns(pass, schedule, queued, wasBehind);

  // 5. Let the gangs that have nowhere else to go try the free resources of the agents that they avoid.
  const unserved = blocked.filter((waiting) => !retryGang(pass, waiting));

  // 6. Lend what is still held to the blocked demand that agrees to be preempted.
  for (const waiting of inBackfillOrder(pass, unserved))
    if (pass.holds.size > 0 && !pass.grants.isFull && !pass.shares.ledger.lacksRoom(waiting.demand))
      Turn.take(pass, waiting, (turn) => turn.backfill());

  // 7. Let a blocked demand take the restart holds of tasks that it could have preempted.
  const preempted = takeRestartHolds(pass, unserved);

  // The demands that were not due may need no turn either.
  for (const waiting of demands)
    if (waiting.progress.settledIn !== pass.round && !isFull(pass)) rests(pass, waiting);

  // 8. Rescind the offers that are in the way, and record the grants and the holds.
  schedule.work += workOf(pass);
  schedule.plansValidUntil = Math.min(schedule.plansValidUntil, pass.holds.validUntil);
  // Steps 3 and 7 may have skipped a demand.
  if (isHalfFull(pass) && state.preemption.restartHolds.size > 0) schedule.wake();
  if (isHalfFull(pass) || preempted.length > 0) repeatSearches(pass, unserved);
  return [...pass.grants.events(pass.isPaced, pass.graceMs), ...pass.holds.events, ...reviewed, ...preempted];
}

function listWaiting(state: ClusterState, { now, searches }: PassContext, schedule: SearchSchedule) {
  const reclaimAt = searches === undefined ? now : now + FIRST_REQUEST_WAIT_MS;
  const toDue = (waiting: Waiting, dueAt: number): Due => {
    const progress = schedule.progressOf(waiting.key, dueAt);
    return { ...waiting, progress, needsSearch: schedule.needsSearch(waiting, progress) };
  };
  const demands = Array.from(waitingDemands(state, now), (each) => toDue(each, now));
  const guarantees = Array.from(waitingGuarantees(state, now), (each) => toDue(each, reclaimAt));
  const isDue = ({ progress }: Due) => progress.dueAt <= now;
  // When a hold ends, the next demand must get its hold before the allocator offers the resources.
  const hasStaleHolds = staleHolds(state, demands, now).length > 0;
  const due = [...(hasStaleHolds ? demands : demands.filter(isDue)), ...guarantees.filter(isDue)];
  return { demands, guarantees, due, hasStaleHolds };
}

function openPass(
  shares: Shares,
  context: PassContext,
  schedule: SearchSchedule,
  demands: readonly Due[],
): Pass {
  const { now, searches } = context;
  const isPaced = searches !== undefined;
  const { state } = shares.ledger;
  const { review, graceMs } = schedule;
  if (review !== undefined) {
    review.holds = Math.max(review.holds, state.preemption.holds.size);
    if (isContested(state)) review.usage ??= new RecentUsage(state, now);
  }
  const known = new Map<FrameworkId | null, ReadonlyMap<AgentId, Resources>>();
  return {
    now,
    isPaced,
    graceMs,
    round: schedule.round,
    review,
    cache: schedule.constraints,
    shares,
    holds: new Holds(
      shares,
      review?.usage ? { ...context, usage: review.usage } : context,
      schedule.constraints,
      demands,
    ),
    grants: new Grants(state, now),
    misses: new Misses(shares),
    recentOffersFor: (grantee) => {
      return known.getOrInsertComputed(grantee, () =>
        isPaced ? recentOffers(state, now - graceMs, grantee) : new Map(),
      );
    },
    searchWork: 0,
  };
}

/** Returns the demands that got nothing. Half of the pass's work is left for them. */
function serveRestarts(pass: Pass, due: readonly Due[]): readonly Due[] {
  const { restarts } = pass.shares.ledger;
  const all = due.filter((each) => each.demand.gang === undefined && restarts.of(each).length > 0);
  if (all.length === 0) return due;
  const served = new Set(all.filter((each) => launchesFromOffers(pass, each)));
  const owners = all.filter((each) => !served.has(each));
  restarts.withoutQuota(() => {
    for (const waiting of owners.sort((a, b) => a.progress.searchedAt - b.progress.searchedAt)) {
      if (isHalfFull(pass)) break;
      // No ordinary offer has the held resources, so they are granted again even after an unused grant.
      const avoided = waiting.avoided.filter(
        (each) => !restarts.of(waiting).some(({ agentId }) => agentId === each.agentId),
      );
      if (Turn.take(pass, { ...waiting, avoided }, (turn) => turn.restart())) served.add(waiting);
    }
  });
  return due.filter((each) => !served.has(each));
}

/** Serves at most one demand, because the ledger still lists the holds afterwards. */
function takeRestartHolds(pass: Pass, blocked: readonly Due[]): readonly RestartEvent[] {
  const { restarts } = pass.shares.ledger;
  const { all } = restarts;
  for (const waiting of all.length === 0 ? [] : blocked) {
    if (isFull(pass)) break;
    if (!waiting.mayPreempt || pass.holds.isServed(waiting) || restarts.of(waiting).length > 0) continue;
    if (!waiting.needsSearch) continue;
    pass.searchWork += all.length;
    const claimant = new Claimant(pass.shares, waiting.framework, wholeOf(waiting.demand));
    const grant = () =>
      !isFull(pass) && Turn.take(pass, { ...waiting, mayPreempt: false }, (turn) => turn.retry());
    const holds = preemptRestartHolds(claimant, all, grant);
    if (holds.length > 0)
      return restartEvents(
        [],
        holds.map(({ key }) => ({ key, outcome: "preempted" })),
      );
  }
  return [];
}

/** The demands that may have been skipped for the restart holds need another full turn. */
function repeatSearches({ shares }: Pass, blocked: readonly Due[]): void {
  if (shares.ledger.state.preemption.restartHolds.size === 0) return;
  for (const { progress, needsSearch } of blocked) if (needsSearch) progress.missed = null;
}

/** Without this, free resources would go to whichever run a pass happens to reach. */
function serveFront(pass: Pass, demands: readonly Due[]): void {
  const { holds } = pass;
  let misses = 0;
  for (const waiting of holds.order.sorted(demands)) {
    if (!holds.order.ranks(waiting) || holds.isServed(waiting)) continue;
    if (misses >= FRONT_MISSES_MAX || isHalfFull(pass)) return;
    const isResting = rests(pass, waiting);
    if (!isResting && holds.isBehindHolder(waiting)) return;
    if (isResting || !Turn.take(pass, waiting, (turn) => turn.serveFromUnused())) misses++;
  }
}

/** Returns the blocked demands. After a pass that ended early, the demands that it did not reach go first. */
function takeTurns(
  pass: Pass,
  schedule: SearchSchedule,
  due: readonly Due[],
  wasBehind: boolean,
): readonly Due[] {
  const ordered = pass.holds.order.sorted(due.filter((each) => !pass.holds.isServed(each)));
  if (wasBehind) ordered.sort((a, b) => a.progress.searchedAt - b.progress.searchedAt);
  const blocked: Due[] = [];
  for (const waiting of wasBehind ? ordered : withBackfillLast(pass, ordered)) {
    schedule.isBehind = isFull(pass);
    if (schedule.isBehind) break;
    if (rests(pass, waiting)) continue;
    if (waiting.reclaims !== undefined) Turn.take(pass, waiting, (turn) => turn.reclaim());
    else if (serve(pass, waiting) === "blocked") blocked.push(waiting);
  }
  for (const waiting of blocked.slice(FRONT_MISSES_MAX)) {
    const { demand, progress } = waiting;
    if (!isRun(demand) || progress.dueAt <= pass.now || pass.holds.of(waiting) !== undefined) continue;
    schedule.tailDueAt = laterSearchAt(pass.now);
    progress.dueAt = Math.max(progress.dueAt, schedule.tailDueAt);
  }
  return blocked;
}

/** Lazy, because each turn may place a hold. */
function* withBackfillLast(pass: Pass, ordered: readonly Due[]): Generator<Due> {
  const behind: Due[] = [];
  for (const waiting of ordered) {
    if (rests(pass, waiting)) continue;
    if (!isHalfFull(pass) && pass.holds.isBehindHolder(waiting)) behind.push(waiting);
    else yield waiting;
  }
  yield* shortestFirst(behind);
}

/** The smallest demand goes first, which puts the least work at risk. */
function inBackfillOrder({ shares }: Pass, blocked: readonly Due[]): readonly Due[] {
  const sizeOf = ({ demand }: Due) => shares.ledger.sizeOf(wholeOf(demand).resources);
  return blocked.filter(({ demand }) => demand.backfill === true).sort((a, b) => sizeOf(a) - sizeOf(b));
}

function isFull(pass: Pass): boolean {
  return pass.grants.isFull || (pass.isPaced && workOf(pass) >= PASS_WORK_MAX);
}

function isHalfFull(pass: Pass): boolean {
  return pass.grants.isFull || (pass.isPaced && workOf(pass) >= PASS_WORK_MAX / 2);
}

function workOf({ searchWork, holds, grants, misses }: Pass): number {
  return searchWork + holds.work + grants.work + misses.work;
}

/** A cheap check that returns false if `advance-preemptions` and `preempt` would produce no events. */
export function hasPreemptionWork(state: ClusterState): boolean {
  const { active, holds, restartHolds, statements } = state.preemption;
  if (active.size + holds.size + restartHolds.size > 0) return true;
  for (const statement of statements.values()) if (regularDemands(statement).length > 0) return true;
  // At the end of time, no backoff hides a guarantee.
  return waitingGuarantees(state, asMillis(Number.MAX_SAFE_INTEGER)).next().done !== true;
}

export function hasDisconnectedAgents({ absentAgents, agents }: ClusterState): boolean {
  return absentAgents.keys().some((id) => {
    const agent = agents.get(id);
    return agent?.connection.kind === "disconnected" && !hasLeft(agent);
  });
}
