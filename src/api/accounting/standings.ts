// Reports the recent usage by which the queue orders namespaces and users.
import type { QueueStanding } from "../../contract/usage/accounting.ts";
import { usageUntil } from "../../state/accounting/hours.ts";
import type { Period } from "../../state/accounting/model.ts";
import type { ClusterState } from "../../state/model.ts";
import { RecentUsage, userKey } from "../../state/scheduling/shares/recent-usage.ts";
import { ACCOUNTING_REPORT_ROWS_MAX } from "./limits.ts";
import type { AccountingQuery } from "./query.ts";
import type { AccountingViewer } from "./report.ts";

/** Reads the state before its first pause. */
export async function buildStandings(
  state: ClusterState,
  now: number,
  { by, namespace: wanted }: AccountingQuery,
  viewer: AccountingViewer,
  pause: () => Promise<void>,
): Promise<readonly QueueStanding[]> {
  if (by === "job" || state.ledger === undefined) return [];
  const usage = new RecentUsage(state, now);
  const teams = [...Map.groupBy(usage.users(), ({ team }) => team)]
    .sort(([a], [b]) => usage.ofTeam(a) - usage.ofTeam(b))
    .map(([namespace, users], at) => ({
      namespace,
      users,
      position: at + 1,
      weight: usage.weightOf(namespace),
    }))
    .filter(
      ({ namespace }) =>
        (wanted ?? namespace) === namespace && viewer.canViewNamespace({ namespace, rows: [] }),
    );
  if (by === "namespace")
    return teams.map(({ users: _, ...team }) => ({
      ...team,
      clusterHours: usage.ofTeam(team.namespace) * team.weight,
    }));
  const all = teams.flatMap(({ namespace, users }) =>
    users
      .sort((a, b) => usage.ofUser(a) - usage.ofUser(b))
      .map((each, at) => ({
        namespace,
        user: each.name || null,
        position: at + 1,
        clusterHours: usage.ofUser(each),
      })),
  );
  const visible = await visibleUsers(usageUntil(state, state.ledger, now), viewer, pause);
  return all
    .filter(({ namespace, user }) => visible.has(userKey({ team: namespace, name: user ?? "" })))
    .slice(0, ACCOUNTING_REPORT_ROWS_MAX);
}

/** A user is visible if one of their workloads is. */
async function visibleUsers(
  periods: readonly Period[],
  viewer: AccountingViewer,
  pause: () => Promise<void>,
): Promise<ReadonlySet<string>> {
  const visible = new Set<string>();
  for (const each of periods.flatMap(({ namespaces }) => namespaces)) {
    for (const row of viewer.canViewNamespace(each) ? each.rows : []) {
      const key = userKey({ team: each.namespace, name: row.user });
      if (!visible.has(key) && viewer.canViewConsumer(each.namespace, row)) visible.add(key);
    }
    await pause();
  }
  return visible;
}
