// Explains what keeps each site from being served. No message names another team's service or host.
import { withRemedy } from "../acme/errors.ts";
import type { DueOrder, Need } from "../acme/order-schedule.ts";
import { type Certificate, coversHost } from "./certificate.ts";
import { type CertificatePlan, formatTime, type HostPlan, isOrderable } from "./certificate-plan.ts";
import {
  EXPIRY_CRITICAL_MS,
  EXPIRY_WARNING_MS,
  PROBLEM_CHARACTERS_MAX,
  PROBLEMS_PER_SERVICE_MAX,
} from "./limits.ts";
import { HTTP_INGRESS_ID } from "./proxy-spec.ts";
import type { RunningProxy } from "./proxy-tracker.ts";
import type { HostStatus, Orders, Revocation, RouteProblem, SiteStatus } from "./records.ts";
import type { Site } from "./sites.ts";

export interface StatusSources {
  /** Undefined unless the HTTP ingress is deployed. */
  readonly plan: CertificatePlan | undefined;
  /** By host. Undefined without ACME. */
  readonly due: ReadonlyMap<string, DueOrder> | undefined;
  readonly orders: ReadonlyMap<string, Orders>;
  /** By host. */
  readonly revocations: ReadonlyMap<string, readonly Revocation[]>;
  readonly isOrdering: (host: string) => boolean;
  /** By the router's name. */
  readonly routerErrors: ReadonlyMap<string, string>;
  readonly wallMs: number;
}

const OWN_CERTIFICATE = "name a secret with --certificate";

export function statusOf(site: Site, sources: StatusSources): SiteStatus {
  const { plan, routerErrors } = sources;
  const disabled = [...site.routers.keys()].flatMap((name) =>
    routerErrors.has(name) ? `Traefik has disabled the router ${name}: ${routerErrors.get(name)}` : [],
  );
  const problems: readonly RouteProblem[] = [
    ...[...site.errors, ...disabled].map(
      (message) => ({ subject: "route", severity: "critical", message }) as const,
    ),
    ...secretProblems(site, plan),
    ...site.hosts.flatMap((host) => {
      const own = plan?.hosts.get(host);
      return (own && hostProblem(site, host, own, sources)) ?? [];
    }),
    ...site.hosts.flatMap((host) => sources.revocations.get(host) ?? []).map(revocationProblem),
  ];
  return {
    hosts: site.hosts.map((name) => hostStatusOf(name, sources)),
    problems: problems.slice(0, PROBLEMS_PER_SERVICE_MAX).map(shortened),
  };
}

function hostStatusOf(name: string, { plan, due, orders, revocations }: StatusSources): HostStatus {
  const expiresAt = plan?.hosts.get(name)?.certificate?.expiresAt;
  const isRenewing = (due?.has(name) && orders.get(name)?.isRequested) || revocations.has(name);
  return { name, ...(expiresAt !== undefined && { expiresAt }), ...(isRenewing && { isRenewing }) };
}

/** The reasons of the ACME server have their own limit, because they may end with a link. */
function shortened(each: RouteProblem): RouteProblem {
  return each.host === undefined ? { ...each, message: each.message.slice(0, PROBLEM_CHARACTERS_MAX) } : each;
}

function secretProblems({ id, hosts }: Site, plan: CertificatePlan | undefined): readonly RouteProblem[] {
  const own = plan?.provided.find((each) => each.id === id);
  if (own === undefined) return [];
  const missing = hosts.filter((host) => !coversHost(own.usable?.certificate.hosts ?? [], host));
  if (own.error === undefined && missing.length === 0) return [];
  const isDown = hosts.some((host) => plan?.hosts.get(host)?.certificate === undefined);
  const cause = own.error ?? `has no certificate for ${missing.join(", ")}`;
  const effect = isDown ? "" : "; the proxies use an earlier or another certificate";
  return [problem(isDown ? "critical" : "warning", `the secret ${own.secret} ${cause}${effect}`)];
}

function hostProblem(
  site: Site,
  host: string,
  plan: HostPlan,
  sources: StatusSources,
): RouteProblem | undefined {
  const { certificate, provided } = plan;
  const order = sources.due?.get(host);
  if (order !== undefined) return orderProblem(order, certificate, sources);
  if (certificate !== undefined) {
    const severity = expirySeverity(certificate, sources.wallMs);
    const isOwn = provided?.namespace === site.namespace;
    const remedy = isOwn ? `set the secret ${provided.secret} to a new one` : "nothing renews it";
    return severity && problem(severity, `${expiryText(host, certificate)}; ${remedy}`);
  }
  if (site.secret !== undefined) return undefined;
  const remedy = isOrderable(host)
    ? `an admin can run tepui ingress --http --acme EMAIL, or you can ${OWN_CERTIFICATE}`
    : `ACME certifies only a full DNS name without a wildcard, so ${OWN_CERTIFICATE}`;
  return problem("critical", `${host} has no certificate; ${remedy}`);
}

function orderProblem(
  order: DueOrder,
  certificate: Certificate | undefined,
  { orders, isOrdering, wallMs }: StatusSources,
): RouteProblem | undefined {
  const { host, need, at } = order;
  const history = orders.get(host);
  const state = need === "renewal" && certificate ? expiryText(host, certificate) : needText(host, need);
  const expiry = certificate && expirySeverity(certificate, wallMs);
  if (isOrdering(host) || at <= wallMs) {
    if (need !== "renewal") return problem("pending", `${state}; the order is in progress`, host);
    return expiry === "critical" || (history?.failures ?? 0) > 1
      ? problem(expiry ?? "warning", `${state}; it is being renewed`, host)
      : undefined;
  }
  const severity = need === "renewal" || need === "requested" ? (expiry ?? "warning") : "critical";
  const message = `${state}; ${delayText(order, history)}. The next attempt is at ${formatTime(at)}`;
  return problem(severity, message, host);
}

function needText(host: string, need: Need): string {
  if (need === "missing") return `${host} has no certificate yet`;
  if (need === "leaked") return `the leaked certificate of ${host} is not replaced or revoked yet`;
  if (need === "urgent") return `the ACME server has revoked the certificate of ${host}, or is about to`;
  return `the certificate of ${host} is not replaced yet`;
}

function delayText({ limit }: DueOrder, orders: Orders | undefined): string {
  if (limit === "orders") return "the cluster or the namespace has reached its limit of ACME orders";
  if (limit !== undefined)
    return `the namespace has used its share of the week's new certificates for ${limit.domain}. Hosts under a wildcard certificate need no orders`;
  const { error = "it was interrupted", cause, isReached } = orders ?? {};
  const text = `the last order failed: ${error}`;
  if (cause !== "validation") return withRemedy(text, cause);
  return isReached
    ? `${text}. The name leads to the proxies from inside the cluster, so check that port 80 is open to the ACME server`
    : `${text}. Its DNS record must lead to port 80 of the proxies`;
}

function revocationProblem({ host, error }: Revocation): RouteProblem {
  const subject = `the leaked certificate of ${host}`;
  return error === undefined
    ? problem("pending", `${subject} is being revoked`, host)
    : problem(
        "warning",
        `${subject} is out of use, but its revocation failed and will be repeated: ${error}`,
        host,
      );
}

function expirySeverity({ validFrom, expiresAt }: Certificate, wallMs: number) {
  const leftMs = expiresAt - wallMs;
  const lifetimeMs = expiresAt - validFrom;
  if (leftMs < Math.min(EXPIRY_CRITICAL_MS, lifetimeMs / 10)) return "critical";
  return leftMs < Math.min(EXPIRY_WARNING_MS, lifetimeMs / 3) ? "warning" : undefined;
}

function expiryText(host: string, { expiresAt }: Certificate): string {
  return `the certificate of ${host} is valid until ${formatTime(expiresAt)}`;
}

function problem(severity: RouteProblem["severity"], message: string, host?: string): RouteProblem {
  return { subject: "certificate", severity, message, ...(host !== undefined && { host }) };
}

export function staleProxyText({ service, host }: RunningProxy): string {
  const remedy =
    service === HTTP_INGRESS_ID
      ? "an admin can read tepui service logs http-ingress, and repair its token with tepui ingress --http"
      : "check its token, and restart it with the current CA";
  return `the proxy on ${host} has stopped fetching routes; ${remedy}`;
}

export const NO_PROXY_TEXT =
  "no proxy serves the routes; an admin can deploy one with tepui ingress --http; if it is deployed already, see tepui why http-ingress";

/** A container's published port takes the connections from a proxy on the same agent. */
export function portConflictText(host: string): string {
  return `another service publishes port 80 or 443 on ${host}, and takes the requests from the proxy there`;
}
