// When the leader may decide differently although the state has not changed. Each function returns a cluster time, or
// infinity. A timeout that is missing here takes effect at the quick cluster's next idle pass.

import { nextFilterExpiry } from "../../allocator/index.ts";
import { minOf } from "../../kernel/lists.ts";
import { retainsAgent, retainsFramework } from "../../state/decide/retention.ts";
import type { ClusterState } from "../../state/model.ts";
import {
  DISCONNECTED_HOLD_MS,
  OFFER_RESPONSE_MS,
  ORDINARY_OFFER_WAIT_MS,
  PROGRESS_MS,
  RIVALRY_MS,
  UNSERVED_MS_MAX,
} from "../../state/scheduling/limits.ts";
import type { Statement } from "../../state/scheduling/model.ts";
import type { SearchSchedule } from "../../state/scheduling/schedule.ts";
import { RESTART_REVIEW_MS } from "./limits.ts";

const NEVER = Number.POSITIVE_INFINITY;

export function nextExpiry(state: ClusterState): number {
  const { allocator, absentAgents, absentFrameworks, offers, policy } = state;
  const [oldest] = offers.values();
  return Math.min(
    nextFilterExpiry(allocator) ?? NEVER,
    minOf([...absentAgents].flatMap(([id, deadline]) => (retainsAgent(state, id) ? [] : deadline))),
    minOf([...absentFrameworks].flatMap(([id, deadline]) => (retainsFramework(state, id) ? [] : deadline))),
    (oldest?.madeAt ?? NEVER) + (policy.offerTimeoutMs ?? NEVER),
  );
}

/** When a framework has waited, or has held an offer, for long enough to trigger optimistic offers. */
export function nextOptimisticOffer({ allocator, offers, policy }: ClusterState, now: number): number {
  const { optimisticAfterMs } = policy;
  if (optimisticAfterMs === null) return NEVER;
  const starts = [
    ...[...allocator.clients.values()].map(({ waitsSince }) => waitsSince ?? NEVER),
    ...[...offers.values()].map(({ madeAt }) => madeAt),
  ];
  return firstAfter(now - optimisticAfterMs, starts) + optimisticAfterMs;
}

export function nextQueueTimeout({ preemption, offers }: ClusterState, after: number): number {
  const times = preemption.restartHolds.size > 0 ? [after + RESTART_REVIEW_MS] : [];
  for (const { madeAt } of offers.values()) times.push(madeAt + OFFER_RESPONSE_MS);
  for (const { until } of preemption.launchBackoffs.values()) times.push(until);
  for (const statement of preemption.statements.values()) addTimeouts(times, statement);
  return firstAfter(after, times);
}

function addTimeouts(times: number[], { demands, backoffs, droppedAt }: Statement): void {
  if (droppedAt !== null) times.push(droppedAt + DISCONNECTED_HOLD_MS);
  for (const { until } of backoffs) times.push(until);
  for (const { wait } of demands)
    if (wait?.launchedAt != null) times.push(wait.launchedAt + PROGRESS_MS, wait.launchedAt + RIVALRY_MS);
}

/** A demand needs another turn if its last one is stale or unfinished, or has left it to offers that have not come. */
export function nextSearch(searches: SearchSchedule, staleBefore: number): number {
  let next = NEVER;
  for (const { searchedAt, dueAt, fits } of searches.all()) {
    if (searchedAt < staleBefore || dueAt <= searchedAt) next = Math.min(next, dueAt);
    if (fits === null) continue;
    const timeouts = [fits.since + ORDINARY_OFFER_WAIT_MS, fits.since + UNSERVED_MS_MAX];
    next = Math.min(next, Math.max(dueAt, firstAfter(searchedAt, timeouts)));
  }
  return next;
}

function firstAfter(after: number, times: readonly number[]): number {
  return minOf(times.filter((time) => time > after));
}
