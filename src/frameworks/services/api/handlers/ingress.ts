// Handlers under `/v2/ingress`, for the HTTP ingress.
import { PROMETHEUS_TEXT } from "../../../../contract/metrics/table.ts";
import { readStored, recordType } from "../../../runtime/records/codec.ts";
import { json, message, type Reply } from "../../../shared/api/reply.ts";
import type { ApiRequest } from "../../../shared/api/request.ts";
import type { AccountStatus } from "../../ingress/acme/worker.ts";
import { type IngressStatus, loadedAtOf } from "../../ingress/http/controller.ts";
import { renderMetrics } from "../../ingress/http/metrics.ts";
import { PROXY_REPORT, type SyncResponse } from "../../ingress/http/protocol.ts";
import { ingressSettingsOf, PROXY_KEY_SECRET } from "../../ingress/http/proxy-spec.ts";
import type { SiteStatus } from "../../ingress/http/records.ts";
import type { AccessLogPage } from "../../ingress/traefik/access-log-reader.ts";
import type { ApiContext } from "../context.ts";

export interface IngressResponses {
  "GET /v2/ingress/sites": SiteList;
  "POST /v2/ingress/sites/{id+}/renew": { readonly hosts: readonly string[] };
  "GET /v2/ingress/access-log/{id+}": AccessLogPage;
}

export interface SiteList {
  /** The leader's wall time at which the list was current; 0 if the leader has no list yet. */
  readonly time: number;
  /** The `time` up to which all responding proxies of the HTTP ingress have loaded their routes. */
  readonly loadedAt: number;
  readonly hasIngress: boolean;
  /** Whether any Traefik runs as a service or polls for routes. */
  readonly hasProxy: boolean;
  readonly proxyProblems: readonly string[];
  /** Omitted without ACME. */
  readonly acmeAccount?: AccountStatus | undefined;
  readonly sites: readonly (SiteStatus & { readonly id: string })[];
}

const REPORT = recordType(PROXY_REPORT);

/** The only route that returns private keys. No role suffices for it. */
export function syncProxy({ ingress }: ApiContext, { body }: ApiRequest): Reply<SyncResponse> {
  const report = readStored(REPORT, Buffer.from(body).toString());
  if (!report.ok) return message(400, "Expected the report of a proxy");
  const isProxy = ingress?.isProxyKey(report.value.key);
  if (isProxy === false)
    return message(403, `Permission denied: only the proxies have the secret ${PROXY_KEY_SECRET}`);
  const response = isProxy ? ingress?.sync(report.value) : undefined;
  return response === undefined ? message(503, "The routes are not loaded yet") : json(response);
}

export function listSites(context: ApiContext, { query }: ApiRequest): Reply<SiteList> {
  const { services, ingress } = context;
  const { time = 0, proxies = [], proxyProblems = [], hasProxy = false } = ingress?.status ?? {};
  const ids = query.getAll("id");
  return json({
    time,
    loadedAt: loadedAtOf(proxies) ?? 0,
    hasIngress: ingressSettingsOf((services.unrestrictedState?.() ?? services.state()).desired) !== undefined,
    hasProxy,
    proxyProblems,
    acmeAccount: ingress?.status?.account,
    sites: visibleSites(context)
      .filter(([{ id }]) => ids.length === 0 || ids.includes(id))
      .map(([{ id }, status]) => ({ id, ...status })),
  });
}

export function getSiteMetrics(context: ApiContext): Reply {
  const { proxies = [], proxyProblems = [] } = context.ingress?.status ?? {};
  const pieces = renderMetrics(visibleSites(context), proxies, proxyProblems.length);
  return { status: 200, content: { kind: "pieces", type: PROMETHEUS_TEXT, pieces } };
}

function visibleSites({ ingress, rights }: ApiContext): IngressStatus["sites"] {
  return (ingress?.status?.sites ?? []).filter(([{ id }]) => rights?.mayView(id) ?? true);
}
