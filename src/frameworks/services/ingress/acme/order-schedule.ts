// Decides when a host's next ACME order may start. It reads only stored records, so a failover changes nothing.
import { type Certificate, renewalTimeOf } from "../http/certificate.ts";
import type { CertificatePlan, HostPlan, PlanSources } from "../http/certificate-plan.ts";
import type { DomainUse, Orders } from "../http/records.ts";
import { budgetTimeOf, registeredDomainOf, withCertificate } from "./domain-budget.ts";
import {
  FAILURE_WINDOW_MS,
  FAILURES_PER_WINDOW_MAX,
  NAMESPACE_ORDERS_PER_WINDOW_MAX,
  ORDER_WINDOW_MS,
  ORDERS_PER_WINDOW_MAX,
  RENEWAL_INTERVAL_MS_MIN,
} from "./limits.ts";

/** `urgent`: the server wants the certificate replaced at once, as it does after a revocation. */
export type Need = "missing" | "leaked" | "urgent" | "requested" | "renewal";

export interface DueOrder {
  readonly host: string;
  readonly namespace: string;
  readonly need: Need;
  /** The host's certificate, if it is from the same server. */
  readonly replaces: Certificate | undefined;
  /** When it may start, in wall time. */
  readonly at: number;
  /** The limit that delays it: that of all orders, or that of its registered domain. */
  readonly limit: "orders" | { readonly domain: string } | undefined;
}

export interface ScheduleSettings {
  readonly directory: string;
  /** Changes with the account's key and contact. */
  readonly accountId: string;
  readonly domainLimit: number | undefined;
}

type Sources = Pick<PlanSources, "records" | "wallMs">;
type Wanted = Omit<DueOrder, "at" | "limit">;

/** The hosts that need a certificate now, those with a certificate that would expire first. */
export function dueOrders(
  { hosts }: CertificatePlan,
  sources: Sources,
  settings: ScheduleSettings,
  isActive: (host: string) => boolean,
): readonly DueOrder[] {
  const expiry = ({ host }: Wanted) => hosts.get(host)?.certificate?.expiresAt ?? Number.MAX_SAFE_INTEGER;
  const wanted = [...hosts]
    .flatMap(([host, plan]) => wantedOrder(host, plan, sources, settings.directory) ?? [])
    .sort((a, b) => expiry(a) - expiry(b));
  if (wanted.length === 0) return [];
  const history = new Map(
    [...sources.records.all("orders")].filter(([, each]) => each.directory === settings.directory),
  );
  const accountTimeOf = accountLimit([...history.values()], sources.wallMs);
  const active = wanted.filter(({ host }) => isActive(host));
  const domainTimeOf = domainLimit(active, sources, settings);
  return wanted.map((order) => {
    const retryAt = retryTimeOf(history.get(order.host), hosts.get(order.host), settings.accountId);
    const domainAt = domainTimeOf(order);
    const at = Math.max(retryAt, accountTimeOf(order), domainAt);
    const limit = at === domainAt ? { domain: registeredDomainOf(order.host) } : "orders";
    return { ...order, at, limit: at === retryAt ? undefined : limit };
  });
}

function wantedOrder(
  host: string,
  { certificate, orderedFor }: HostPlan,
  { records, wallMs }: Sources,
  directory: string,
): Wanted | undefined {
  const [site] = orderedFor;
  if (site === undefined) return undefined;
  const issued = records.all("issued").get(host);
  const replaces = issued?.directory === directory ? certificate : undefined;
  const wanted = (need: Need) => ({ host, namespace: site.namespace, need, replaces });
  const orders = records.all("orders").get(host);
  if (certificate === undefined) return wanted("missing");
  if (issued?.isLeaked) return wanted("leaked");
  const lastSuccess = orders?.failures === 0 ? (orders.startedAt.at(-1) ?? 0) : 0;
  const isAsked = wallMs >= Math.max(issued?.renewAt ?? Infinity, lastSuccess + RENEWAL_INTERVAL_MS_MIN);
  if (isAsked && issued?.isUrgent) return wanted("urgent");
  if (orders?.isRequested) return wanted("requested");
  const isDue = isAsked || replaces === undefined || wallMs >= renewalTimeOf(certificate);
  return isDue ? wanted("renewal") : undefined;
}

/** The server exempts renewals from its limit. Those that users request count here, so that no user can flood it. */
function accountLimit(history: readonly Orders[], wallMs: number): (order: Wanted) => number {
  const starts = history
    .flatMap(({ namespace, startedAt }) => startedAt.map((at) => ({ namespace, at })))
    .filter(({ at }) => at > wallMs - ORDER_WINDOW_MS)
    .sort((a, b) => b.at - a.at);
  const byNamespace = Map.groupBy(starts, ({ namespace }) => namespace);
  const freeAt = (newestFirst: typeof starts, max: number) =>
    (newestFirst[max - 1]?.at ?? -Infinity) + ORDER_WINDOW_MS;
  return ({ namespace, need, replaces }) => {
    if (replaces !== undefined && (need === "renewal" || need === "urgent")) return 0;
    const ownAt = freeAt(byNamespace.get(namespace) ?? [], NAMESPACE_ORDERS_PER_WINDOW_MAX);
    return replaces === undefined ? Math.max(ownAt, freeAt(starts, ORDERS_PER_WINDOW_MAX)) : ownAt;
  };
}

/** The orders in progress count as issued. */
function domainLimit(
  active: readonly Wanted[],
  { records, wallMs }: Sources,
  { domainLimit: limit }: ScheduleSettings,
): (order: Wanted) => number {
  if (limit === undefined) return () => 0;
  const uses = new Map<string, DomainUse>(records.all("domain"));
  for (const { host, namespace } of active.filter(({ replaces }) => replaces === undefined)) {
    const domain = registeredDomainOf(host);
    uses.set(domain, withCertificate(uses.get(domain), namespace, limit, wallMs));
  }
  return ({ host, namespace, replaces }) =>
    replaces === undefined ? budgetTimeOf(uses.get(registeredDomainOf(host)), namespace, limit, wallMs) : 0;
}

/**
 * The delay after each consecutive failure; the last one repeats. A host is paused after 1,152 consecutive failures, of
 * which one a day is forgiven.
 */
const ORDER_BACKOFF_MS = [1, 5, 15, 45, 120, 240, 480, 720].map((minutes) => minutes * 60_000);

/** After a change that may have removed the cause, only the server's limits delay the next order. */
function retryTimeOf(orders: Orders | undefined, plan: HostPlan | undefined, accountId: string): number {
  const last = orders?.startedAt.at(-1);
  if (orders === undefined || last === undefined || orders.failures === 0) return 0;
  const { failedAt = last, retryAt = 0 } = orders;
  const backoffAt =
    failedAt + (ORDER_BACKOFF_MS[Math.min(orders.failures, ORDER_BACKOFF_MS.length) - 1] ?? 0);
  const hasChanged =
    orders.skipsBackoff ||
    (orders.accountId ?? accountId) !== accountId ||
    plan?.orderedFor.some(({ changedAt }) => changedAt > last);
  const allowedAt = Math.min(
    (orders.startedAt.at(-FAILURES_PER_WINDOW_MAX) ?? -Infinity) + FAILURE_WINDOW_MS,
    failedAt + FAILURE_WINDOW_MS / FAILURES_PER_WINDOW_MAX,
  );
  return Math.max(retryAt, hasChanged ? allowedAt : backoffAt);
}

/** The record that must be stored before the order is sent. */
export function withOrderStarted(
  stored: Orders | undefined,
  { namespace }: DueOrder,
  { directory, accountId }: ScheduleSettings,
  wallMs: number,
): Orders {
  const { startedAt = [], failures = 0, isReached } = stored?.directory === directory ? stored : {};
  return {
    directory,
    namespace,
    accountId,
    startedAt: [...startedAt.filter((at) => at > wallMs - ORDER_WINDOW_MS), wallMs],
    failures: failures + 1,
    ...(isReached && { isReached }),
    ...(stored?.isRequested && { isRequested: true }),
  };
}
