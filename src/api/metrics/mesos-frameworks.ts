// Mesos' per-framework metrics: calls, events, offers, tasks and roles.
import type { CommandKind } from "../../master/metrics/command-counts.ts";
import type { OfferTotals } from "../../master/metrics/offer-counts.ts";
import type { FrameworkEvent } from "../../state/effects.ts";
import type { Framework } from "../../state/model.ts";
import { ACTIVE_STATES, TERMINAL_STATES } from "./prometheus-cluster.ts";
import type { MetricsSample } from "./sample.ts";

const CALLS: Readonly<Record<string, readonly CommandKind[]>> = {
  accept: ["accept"],
  accept_inverse_offers: ["answer-inverse-offers"],
  acknowledge: ["acknowledge"],
  acknowledge_operation_status: ["acknowledge-operation"],
  decline: ["decline"],
  decline_inverse_offers: ["decline-inverse-offers"],
  kill: ["kill"],
  message: ["message-executor"],
  reconcile: ["reconcile"],
  reconcile_operations: ["reconcile-operations"],
  revive: ["revive"],
  shutdown: ["shutdown-executor"],
  subscribe: ["subscribe", "resubscribe"],
  suppress: ["suppress"],
  update_framework: ["update-framework"],
};

const EVENTS: Readonly<Record<string, readonly FrameworkEvent["kind"][]>> = {
  failure: ["failure"],
  inverse_offers: ["inverse-offers"],
  message: ["message"],
  offers: ["offers"],
  rescind: ["rescind"],
  rescind_inverse_offer: ["rescind-inverse"],
  subscribed: ["subscribed"],
  update: ["update"],
  update_operation_status: ["operation-finished", "operation-unknown", "operation-error"],
};

const OFFERS: readonly (readonly [string, keyof OfferTotals])[] = [
  ["sent", "made"],
  ["accepted", "accepted"],
  ["declined", "declined"],
  ["rescinded", "rescinded"],
];

/** Name and value pairs. An array, because a cluster may have a thousand frameworks with fifty metrics each. */
type Pairs = (readonly [string, number])[];

export function addFrameworkMetrics(
  metrics: Pairs,
  { id, spec, connection, suppressedRoles, unreachableTasks }: Framework,
  { counts }: MetricsSample,
): void {
  const name = `master/frameworks/${encodeURIComponent(spec.name)}/${id}`;
  const traffic = counts.commands.byFramework.get(id);
  const offers = counts.offers.byFramework.get(id);
  const tasks = counts.tasks.byFramework.get(id);
  metrics.push([`${name}/subscribed`, connection.kind === "connected" ? 1 : 0]);
  addSums(metrics, `${name}/calls`, CALLS, traffic?.calls);
  addSums(metrics, `${name}/events`, EVENTS, traffic?.events);
  for (const [suffix, sum] of OFFERS) metrics.push([`${name}/offers/${suffix}`, offers?.[sum] ?? 0]);
  for (const state of ACTIVE_STATES) {
    metrics.push([`${name}/tasks/active/${state.toLowerCase()}`, tasks?.live[state] ?? 0]);
  }
  metrics.push([`${name}/tasks/active/task_unreachable`, unreachableTasks.size]);
  for (const state of TERMINAL_STATES) {
    metrics.push([`${name}/tasks/terminal/${state.toLowerCase()}`, tasks?.ended[state] ?? 0]);
  }
  for (const role of spec.roles) {
    metrics.push([`${name}/roles/${role}/suppressed`, suppressedRoles.includes(role) ? 1 : 0]);
  }
}

/** Adds one metric per kind and one for their total. */
function addSums<Kind extends string>(
  metrics: Pairs,
  name: string,
  kinds: Readonly<Record<string, readonly Kind[]>>,
  counts: ReadonlyMap<Kind, number> = new Map(),
): void {
  let total = 0;
  for (const [suffix, parts] of Object.entries(kinds)) {
    const count = parts.reduce((sum, part) => sum + (counts.get(part) ?? 0), 0);
    metrics.push([`${name}/${suffix}`, count]);
    total += count;
  }
  metrics.push([name, total]);
}
