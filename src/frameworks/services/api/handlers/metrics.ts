// Serves `/metrics` as Marathon's JSON and `/metrics/prometheus` as text. Both use Marathon's metric names, so existing
// dashboards work.
import { Exposer } from "../../../../contract/metrics/exposition.ts";
import { counter, type Family, gauge } from "../../../../contract/metrics/families.ts";
import type { ApiContext } from "../context.ts";
import { json, type Reply } from "../reply.ts";

const exposer = new Exposer();

interface Numbers {
  readonly gauges: Readonly<Record<string, number>>;
  readonly counters: Readonly<Record<string, number>>;
}

export function showMetrics(context: ApiContext): Reply {
  const { gauges, counters } = numbersOf(context);
  return json({
    version: "4.0.0",
    counters: Object.fromEntries(Object.entries(counters).map(([name, count]) => [name, { count }])),
    gauges: Object.fromEntries(Object.entries(gauges).map(([name, value]) => [name, { value }])),
    histograms: {},
    meters: {},
    timers: {},
  });
}

export async function showPrometheus(context: ApiContext): Promise<Reply> {
  const { gauges, counters } = numbersOf(context);
  const families: readonly Family[] = [
    ...Object.entries(gauges).map(([name, value]) => gauge(prometheusName(name), name, value)),
    ...Object.entries(counters).map(([name, value]) => counter(prometheusName(name), name, value)),
  ];
  const { contentType, text } = await exposer.expose(families);
  return { status: 200, content: { kind: "text", type: contentType, text } };
}

function prometheusName(name: string): string {
  return name.replaceAll(/[.-]/g, "_");
}

function numbersOf({ services, events, traffic }: ApiContext): Numbers {
  const { wanted, instances, deployments } = services.state();
  const specs = [...wanted.specs.values()];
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
      "marathon.groups.active.gauge": wanted.groups.size,
      "marathon.deployments.active.gauge": deployments.size,
      "marathon.instances.running.gauge": all.filter(({ condition }) => condition === "Running").length,
      "marathon.instances.staged.gauge": all.filter(({ condition }) => condition === "Staging").length,
      "marathon.http.event-streams.active.gauge": events.readers,
      "marathon.http.requests.active.gauge": traffic.atOnce,
      "marathon.uptime.gauge.seconds": process.uptime(),
    },
    counters: {
      "marathon.mesos.offers.processed.counter": offers.reduce((sum, { processed }) => sum + processed, 0),
      ...Object.fromEntries(byStatus),
    },
  };
}
