// The metric model of masters and agents. The Prometheus text, `/metrics/snapshot` and GET_METRICS are all derived from
// it.
import { BUCKET_SECONDS, type HistogramSnapshot } from "../../kernel/histogram.ts";

export type Labels = Readonly<Record<string, string>>;

/** All samples of one metric name. */
export interface MetricFamily {
  /** Ends with the base unit (seconds, bytes), or with `_total` for a counter. */
  readonly name: string;
  readonly help: string;
  readonly type: "counter" | "gauge" | "histogram";
  readonly samples: readonly Sample[];
}

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
  /** Appended to the metric name, for the series of a histogram. */
  readonly suffix?: "_bucket" | "_sum" | "_count";
}

/** One value per label set, or a single value for a metric without labels. */
export type Values = number | readonly (readonly [Labels, number])[];

export function gauge(name: string, help: string, values: Values): MetricFamily {
  return { name, help, type: "gauge", samples: samplesOf(values) };
}

/** Counts from process start, unless the help text says otherwise. */
export function counter(name: string, help: string, values: Values): MetricFamily {
  return { name, help, type: "counter", samples: samplesOf(values) };
}

export function histogram(
  name: string,
  help: string,
  measured: readonly (readonly [Labels, HistogramSnapshot])[],
): MetricFamily {
  return {
    name,
    help,
    type: "histogram",
    samples: measured.flatMap(([labels, each]) => histogramSamples(labels, each)),
  };
}

function samplesOf(values: Values): readonly Sample[] {
  return typeof values === "number"
    ? [{ labels: {}, value: values }]
    : values.map(([labels, value]) => ({ labels, value }));
}

function histogramSamples(labels: Labels, { buckets, sumMs }: HistogramSnapshot): readonly Sample[] {
  let count = 0;
  const cumulative = buckets.map((inBucket, at): Sample => {
    count += inBucket;
    const le = BUCKET_SECONDS[at]?.toString() ?? "+Inf";
    return { labels: { ...labels, le }, value: count, suffix: "_bucket" };
  });
  return [
    ...cumulative,
    { labels, value: sumMs / 1_000, suffix: "_sum" },
    { labels, value: count, suffix: "_count" },
  ];
}

export function byLabel(
  label: string,
  values: Readonly<Record<string, number>>,
): readonly (readonly [Labels, number])[] {
  return Object.entries(values).map(([name, value]) => [{ [label]: name }, value]);
}
