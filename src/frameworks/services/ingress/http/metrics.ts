// Traefik's router metrics: a proxy sums them up, and the services label them with the site, so that a team gets only its own.
import { type MetricRow, renderTable } from "../../../../contract/metrics/table.ts";
import { routerNameOf } from "../traefik/trusted-proxies.ts";
import { PROXY_SERIES_MAX } from "./limits.ts";
import type { RouterSeries } from "./protocol.ts";
import type { RunningProxy } from "./proxy-tracker.ts";
import type { SiteStatus } from "./records.ts";
import type { Site } from "./sites.ts";

const REQUESTS = "traefik_router_requests_total";
const DURATION = "traefik_router_request_duration_seconds";

const METRICS = {
  [REQUESTS]: "Requests, by status code.",
  traefik_router_request_duration_seconds_bucket: "",
  traefik_router_request_duration_seconds_sum: "",
  traefik_router_request_duration_seconds_count: "",
  tepui_host_certificate_expiry_timestamp_seconds: "When the host's certificate expires.",
  tepui_site_problems:
    "The problems of a service's routes and certificates, and of the proxies, by severity.",
} as const;

type Row = MetricRow<keyof typeof METRICS>;

/** @param text Traefik's response in the Prometheus text format */
export function routerSeriesOf(text: string): readonly RouterSeries[] {
  const sums = new Map<string, RouterSeries>();
  for (const [, metric = "", labels = "", sample] of text.matchAll(
    /^(traefik_router_\w+)\{(.*)\} (\S+)$/gm,
  )) {
    const labelOf = (name: string) => new RegExp(`(?:^|,)${name}="([^"]*)"`).exec(labels)?.[1] ?? "";
    if (!Object.hasOwn(METRICS, metric)) continue;
    const router = routerNameOf(labelOf("router"));
    const label = labelOf(metric === REQUESTS ? "code" : "le");
    const key = `${metric} ${router} ${label}`;
    sums.set(key, { router, metric, label, value: (sums.get(key)?.value ?? 0) + Number(sample) });
  }
  return [...sums.values()].slice(0, PROXY_SERIES_MAX);
}

/** @param sites those that the client may view */
export function* renderMetrics(
  sites: readonly (readonly [Site, SiteStatus])[],
  proxies: readonly RunningProxy[],
  proxyProblems: number,
): Iterable<string> {
  // The table has no histograms, so the three parts get one header here.
  for (const piece of renderTable(METRICS, [
    ...statusRows(sites, proxyProblems),
    ...routerRows(sites, proxies),
  ]))
    if (piece.startsWith(`# HELP ${DURATION}_bucket`))
      yield `# HELP ${DURATION} The duration of requests.\n# TYPE ${DURATION} histogram\n`;
    else if (!piece.startsWith(`# HELP ${DURATION}`)) yield piece;
}

function* statusRows(sites: readonly (readonly [Site, SiteStatus])[], proxyProblems: number): Iterable<Row> {
  for (const [{ id: name, namespace }, { hosts, problems }] of sites) {
    for (const level of ["warning", "critical"]) {
      const own = problems.filter(({ severity }) => severity === level).length;
      const count = own + (level === "critical" ? proxyProblems : 0);
      yield { labels: { namespace, name, level }, values: { tepui_site_problems: count } };
    }
    for (const { name: host, expiresAt } of hosts)
      yield {
        labels: { namespace, name, host },
        values: { tepui_host_certificate_expiry_timestamp_seconds: expiresAt && expiresAt / 1_000 },
      };
  }
}

function* routerRows(
  sites: readonly (readonly [Site, SiteStatus])[],
  proxies: readonly RunningProxy[],
): Iterable<Row> {
  const routers = new Map(
    sites.flatMap(([{ id: name, namespace, routers }]) =>
      [...routers].map(
        ([router, hosts]) => [router, { namespace, name, host: hosts.join(), router }] as const,
      ),
    ),
  );
  // During an update, an agent has two proxies. The later one counts, which Prometheus takes for a counter's reset.
  for (const { host: proxy, report } of new Map(proxies.map((each) => [each.host, each])).values())
    for (const { router, metric, label, value } of report?.series ?? []) {
      const labels = routers.get(router);
      const detail = label === "" ? {} : { [metric === REQUESTS ? "code" : "le"]: label };
      if (labels !== undefined)
        yield { labels: { ...labels, proxy, ...detail }, values: { [metric]: value } };
    }
}
