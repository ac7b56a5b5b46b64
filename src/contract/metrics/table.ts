// Renders the metrics of many objects in the Prometheus text format, one line at a time, so that the caller can yield.
import type { Labels } from "./metric.ts";

export const PROMETHEUS_TEXT = "text/plain; version=0.0.4; charset=utf-8";

/** One object. It has no series for a metric without a value. */
export interface MetricRow<Name extends string> {
  readonly labels: Labels;
  readonly values: { readonly [Key in Name]?: number | undefined };
}

/** @param metrics the help text of each name; a name that ends in `_total` is a counter */
export function* renderTable<Name extends string>(
  metrics: Readonly<Record<Name, string>>,
  rows: Iterable<MetricRow<NoInfer<Name>>>,
): Iterable<string> {
  const labeled = [];
  for (const { labels, values } of rows) {
    labeled.push({ labels: Object.entries(labels).map(formatLabel).join(), values });
    // A row may be computed on demand.
    yield "";
  }
  for (const name of Object.keys(metrics) as Name[]) {
    yield `# HELP ${name} ${metrics[name]}\n# TYPE ${name} ${name.endsWith("_total") ? "counter" : "gauge"}\n`;
    for (const { labels, values } of labeled)
      if (values[name] !== undefined) yield `${name}{${labels}} ${values[name]}\n`;
  }
}

function formatLabel([name, value]: readonly [string, string]): string {
  return `${name}="${value.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}
