// The times at which a pass may decide differently although the state has not changed. Code that compares a time with
// `now` in a pass needs an entry here, unless it can only keep a blocked demand blocked. All times are cluster times.
import { windowOf } from "../../../placement/feasible.ts";
import type { ClusterState } from "../../model.ts";
import {
  MACHINE_BOOT_MS_DEFAULT,
  MACHINE_SETTLE_MS,
  MACHINE_UNLISTED_MS,
} from "../../pools/sizing/limits.ts";
import { sizedPools, sizingOf } from "../../pools/sizing/machines.ts";
import { avoidedUntil, gangRetryAt, unusedGrantsOf } from "../demand/unused-grants.ts";
import {
  DISCONNECTED_HOLD_MS,
  DISTANT_START_MS,
  OFFER_RESPONSE_MS,
  ORDINARY_OFFER_WAIT_MS,
  OVERRUN_MS,
  OWN_OFFER_RESPONSE_MS,
  PROGRESS_MS,
  RIVALRY_MS,
  TIME_LIMIT_HORIZON_MS,
  UNSERVED_MS_MAX,
} from "../limits.ts";
import { RESTART_HOLD_MS } from "../restarts/limits.ts";
import type { SearchSchedule } from "../schedule.ts";
import { tasksWithTerms } from "../shares/task-index.ts";
import { nextReorderAt } from "./usage-order.ts";

/** Returns the first timeout after which a demand may wait or have room, and that this round may have missed, or infinity. */
export function nextRoomTimeout(state: ClusterState, searches: SearchSchedule): number {
  const sources = [ofBackoffs(state), ofRestartHolds(state), ofUnserved(searches)];
  return firstAfter(
    searches.roundStartedAt,
    searches.size === 0 ? sources : [...sources, ofOffers(state, searches)],
  );
}

/** The same for the timeouts that change only the order, the victims or the holds. */
export function nextPlanTimeout(state: ClusterState, searches: SearchSchedule): number {
  const { roundStartedAt: after, plansValidUntil, size } = searches;
  const sources =
    size === 0 ? [] : [ofWaits, ofHolds, ofTasks, ofPools, ofMaintenance].map((of) => of(state));
  return Math.min(plansValidUntil, nextReorderAt(state, after), firstAfter(after, sources));
}

function firstAfter(after: number, sources: readonly Iterable<number>[]): number {
  let first = Number.POSITIVE_INFINITY;
  for (const source of sources) for (const time of source) if (after < time && time < first) first = time;
  return first;
}

function* ofUnserved(searches: SearchSchedule): Generator<number> {
  for (const { fits } of searches.all())
    if (fits !== null)
      for (const ms of [ORDINARY_OFFER_WAIT_MS, UNSERVED_MS_MAX]) yield fits.since + searches.graceMs + ms;
}

function* ofBackoffs(state: ClusterState): Generator<number> {
  const { launchBackoffs, statements } = state.preemption;
  for (const { until } of launchBackoffs.values()) yield until;
  for (const { frameworkId, backoffs, dropped = [] } of statements.values()) {
    for (const { until } of backoffs) yield until;
    for (const { at } of dropped) yield at + DISCONNECTED_HOLD_MS;
    for (const record of unusedGrantsOf(state, frameworkId))
      yield* [avoidedUntil(record), gangRetryAt(record)];
  }
}

function* ofWaits({ preemption }: ClusterState): Generator<number> {
  for (const { demands } of preemption.statements.values())
    for (const { wait } of demands) {
      if (wait !== undefined) yield (wait.launchedAt ?? wait.statedAt) + UNSERVED_MS_MAX;
      if (wait?.launchedAt != null) yield* [wait.launchedAt + PROGRESS_MS, wait.launchedAt + RIVALRY_MS];
    }
}

function* ofRestartHolds({ preemption }: ClusterState): Generator<number> {
  for (const { claim, until } of preemption.restartHolds.values()) {
    yield* [until - RESTART_HOLD_MS / 2, until];
    if (typeof claim === "number") yield claim;
  }
}

function* ofOffers({ offers }: ClusterState, { graceMs }: SearchSchedule): Generator<number> {
  for (const { madeAt } of offers.values())
    yield* [madeAt + graceMs + OFFER_RESPONSE_MS, madeAt + graceMs + OWN_OFFER_RESPONSE_MS];
}

/** A hold ceases to be distant, and is then overdue. */
function* ofHolds({ preemption }: ClusterState): Generator<number> {
  for (const { startAt, stalledAt } of preemption.holds.values())
    if (startAt !== null) yield* [startAt - DISTANT_START_MS, (startAt + stalledAt) / 2, startAt];
  for (const { grant } of preemption.active.values())
    if (grant?.endsBy != null) yield grant.endsBy - TIME_LIMIT_HORIZON_MS;
}

function* ofTasks({ frameworks }: ClusterState): Generator<number> {
  for (const framework of frameworks.values())
    for (const { terms, deadline } of tasksWithTerms(framework)) {
      if (terms?.sparedUntil !== undefined) yield terms.sparedUntil;
      if (deadline === undefined) continue;
      const { endsBy, overrunAt } = deadline;
      yield* [endsBy - TIME_LIMIT_HORIZON_MS, endsBy + 1, overrunAt + 1, overrunAt + OVERRUN_MS];
    }
}

/** A gang's hold counts on the machines that a pool can still rent, and their number changes without an event. */
function* ofPools(state: ClusterState): Generator<number> {
  for (const pool of sizedPools(state)) {
    const { backoff, missingSince, machines } = sizingOf(pool);
    if (backoff !== undefined) yield backoff.until;
    if (missingSince !== undefined) yield missingSince + (pool.settings.bootMs ?? MACHINE_BOOT_MS_DEFAULT);
    for (const { since, unlistedAt } of machines) {
      yield since + MACHINE_SETTLE_MS;
      if (unlistedAt !== undefined) yield unlistedAt + MACHINE_UNLISTED_MS;
    }
  }
}

/** A window closes its agents earlier for a demand with a time limit or a lead time. */
function* ofMaintenance({ maintenance, preemption, wall, time }: ClusterState): Generator<number> {
  if (maintenance.machines.size === 0) return;
  const demands = [...preemption.statements.values()].flatMap((statement) => statement.demands);
  const leads = new Set(demands.flatMap((each) => [each.maintenanceLeadMs ?? 0, each.timeLimitMs ?? 0]));
  const windows = [...maintenance.machines.values()].map(({ unavailability: { start, duration } }) =>
    windowOf(start, duration),
  );
  for (const { endMs } of windows) if (endMs !== null) yield endMs - wall + time;
  for (const startMs of new Set(windows.map((each) => each.startMs)))
    for (const leadMs of leads) yield startMs - leadMs - wall + time;
}
