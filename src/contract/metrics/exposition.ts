// Renders metrics in the Prometheus text format with prom-client, and adds its process metrics (CPU time, memory,
// garbage collection). The library is loaded on the first scrape.
import type { Metric, Registry } from "prom-client";
import type { MetricFamily } from "./metric.ts";

export interface Exposition {
  readonly contentType: string;
  readonly text: string;
}

/** Default metrics to drop: gauges that are misnamed as totals, duplicates, and Node internals. */
const EXCLUDED_METRICS = /^nodejs_(active_(handles|requests|resources)|eventloop_lag|heap_space)/;

const NO_PAUSE = () => Promise.resolve();

export class PrometheusRenderer {
  #process: Promise<Registry> | null = null;

  /** @param pause awaited after each metric, to yield to the event loop */
  async render(
    families: readonly MetricFamily[],
    pause: () => Promise<void> = NO_PAUSE,
  ): Promise<Exposition> {
    this.#process ??= processMetrics();
    const [{ Registry }, processRegistry] = await Promise.all([client(), this.#process]);
    const registry = new Registry();
    // prom-client only needs a metric's `get` method to render it.
    for (const family of families) registry.registerMetric(asMetric(family));
    const texts: string[] = [];
    for (const { name } of families) {
      texts.push(`${await registry.getSingleMetricAsString(name)}\n`);
      await pause();
    }
    texts.push(await processRegistry.metrics());
    return { contentType: registry.contentType, text: texts.join("\n") };
  }
}

async function client(): Promise<typeof import("prom-client")> {
  return (await import("prom-client")).default;
}

async function processMetrics(): Promise<Registry> {
  const { collectDefaultMetrics, Registry } = await client();
  const register = new Registry();
  collectDefaultMetrics({ register });
  for (const { name } of register.getMetricsAsArray()) {
    if (EXCLUDED_METRICS.test(name)) register.removeSingleMetric(name);
  }
  return register;
}

function asMetric({ name, help, type, samples }: MetricFamily): Metric {
  const values = samples.map(({ labels, value, suffix = "" }) => ({
    metricName: name + suffix,
    labels,
    value,
  }));
  const metric = { name, help, type, get: async () => ({ name, help, type, values }) };
  return metric as unknown as Metric;
}
