// Serves `/metrics` as Marathon's JSON and `/metrics/prometheus` as text. Both use Marathon's metric names, so existing
// dashboards work.

import { PrometheusRenderer } from "../../../../contract/metrics/exposition.ts";
import { counter, gauge, type MetricFamily } from "../../../../contract/metrics/metric.ts";
import { connectionMetrics } from "../../../../http/connections/metrics.ts";
import { json, type Reply } from "../../../shared/api/reply.ts";
import type { ApiContext } from "../context.ts";

const renderer = new PrometheusRenderer();

interface Metrics {
  readonly gauges: Readonly<Record<string, number>>;
  readonly counters: Readonly<Record<string, number>>;
}

export function getMetrics(context: ApiContext): Reply {
  const { gauges, counters } = collectMetrics(context);
  return json({
    version: "4.0.0",
    counters: Object.fromEntries(Object.entries(counters).map(([name, count]) => [name, { count }])),
    gauges: Object.fromEntries(Object.entries(gauges).map(([name, value]) => [name, { value }])),
    histograms: {},
    meters: {},
    timers: {},
  });
}

export async function getPrometheusMetrics(context: ApiContext): Promise<Reply> {
  const { gauges, counters } = collectMetrics(context);
  const metrics: readonly MetricFamily[] = [
    ...Object.entries(gauges).map(([name, value]) => gauge(prometheusName(name), name, value)),
    ...Object.entries(counters).map(([name, value]) => counter(prometheusName(name), name, value)),
    ...connectionMetrics(),
  ];
  const { contentType, text } = await renderer.render(metrics);
  return { status: 200, content: { kind: "text", type: contentType, text } };
}

function prometheusName(name: string): string {
  return name.replaceAll(/[.-]/g, "_");
}

function collectMetrics({ services, events, traffic }: ApiContext): Metrics {
  const { desired, instances, deployments } = services.state();
  const specs = [...desired.specs.values()];
  const all = [...instances.values()];
  const offers = [...services.state().offers.values()];
  const byStatus = [1, 2, 3, 4, 5].map((kind) => [
    `marathon.http.responses.${kind}xx.counter`,
    traffic.byStatus.get(kind) ?? 0,
  ]);
  return {
    gauges: {
      "marathon.apps.active.gauge": specs.filter(({ kind }) => kind === "app").length,
      "marathon.pods.active.gauge": specs.filter(({ kind }) => kind === "pod").length,
      "marathon.groups.active.gauge": desired.groups.size,
      "marathon.deployments.active.gauge": deployments.size,
      "marathon.instances.running.gauge": all.filter(({ condition }) => condition === "Running").length,
      "marathon.instances.staged.gauge": all.filter(({ condition }) => condition === "Staging").length,
      "marathon.http.event-streams.active.gauge": events.subscriberCount,
      "marathon.http.requests.active.gauge": traffic.active,
      "marathon.uptime.gauge.seconds": process.uptime(),
    },
    counters: {
      "marathon.mesos.offers.processed.counter": offers.reduce((sum, { processed }) => sum + processed, 0),
      ...Object.fromEntries(byStatus),
    },
  };
}
