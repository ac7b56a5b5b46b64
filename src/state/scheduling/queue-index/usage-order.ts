// Finds when the growth of usage may reorder a contested queue (../shares/queue-order.ts).
import { minOf } from "../../../kernel/lists.ts";
import { HOUR_MS } from "../../accounting/limits.ts";
import { frameworkOf } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { regularDemands } from "../demand/demands.ts";
import {
  COMPARED_USERS_MAX,
  NEWCOMER_USAGE_FACTOR,
  SEARCH_PAUSE_MS_MAX,
  SIMILAR_USAGE_FACTOR,
} from "../limits.ts";
import { isContested } from "../shares/queue-order.ts";
import { RecentUsage, type Trend, userOf } from "../shares/recent-usage.ts";

/** The order compares usage with these multiples of other usage. */
const FACTORS = [1, ...[SIMILAR_USAGE_FACTOR, NEWCOMER_USAGE_FACTOR].flatMap((each) => [each, 1 / each])];

/** Returns a cluster time after `now`, or infinity. Usage grows linearly, except that it decays at each full hour. */
export function nextReorderAt(state: ClusterState, now: number): number {
  if (!isContested(state)) return Number.POSITIVE_INFINITY;
  const users = [...state.preemption.statements.values()].flatMap((statement) =>
    regularDemands(statement).map(({ role, owner }) =>
      userOf(state, frameworkOf(state, statement.frameworkId), role, owner),
    ),
  );
  // The usage is not known for times before the latest event.
  const from = Math.max(now, state.time);
  const usage = new RecentUsage(state, from);
  const teams = [...Map.groupBy(users, ({ team }) => team)];
  const groups = [
    teams.map(([team]) => usage.trendsOf(team)),
    ...teams.map(([team, own]) =>
      [...new Set(own.map(({ name }) => name))].map((name) => usage.trendsOf(team, name)),
    ),
  ];
  const wall = state.wall + now - state.time;
  const hourEndsAt = now + HOUR_MS - (wall % HOUR_MS);
  const passesAt = from + minOf(groups.map((group) => firstPassingMs(group, now - from)));
  return Math.min(hourEndsAt, Math.floor(passesAt) + 1);
}

/** Returns when one usage first passes a multiple of another, from `fromMs` on. It may be too early, but never too late. */
function firstPassingMs(usages: readonly (readonly Trend[])[], fromMs: number): number {
  if (usages.length > COMPARED_USERS_MAX) return fromMs + SEARCH_PAUSE_MS_MAX;
  const trends = usages.flatMap((own, user) =>
    own.filter(({ perMs }) => perMs > 0).map(({ hours, perMs }) => ({ hours, perMs, user })),
  );
  let first = Number.POSITIVE_INFINITY;
  for (const [user, own] of usages.entries()) {
    // A usage is never below the trend that dominates it at the start.
    const lead = (a: Trend, b: Trend) =>
      a.hours - b.hours + fromMs * (a.perMs - b.perMs) || a.perMs - b.perMs;
    const ahead = own.reduce((a, b) => (lead(a, b) < 0 ? b : a));
    for (const behind of trends) {
      if (behind.user === user) continue;
      for (const factor of FACTORS) {
        const gain = behind.perMs - factor * ahead.perMs;
        const ms = (factor * ahead.hours - behind.hours) / gain;
        if (gain > 0 && ms > fromMs - 1) first = Math.min(first, ms);
      }
    }
  }
  return first;
}
