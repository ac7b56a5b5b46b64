// Renders durations as Mesos timers: the last value in milliseconds, and percentiles of the recent values.
import type { HistogramSnapshot } from "../../kernel/histogram.ts";

const QUANTILES = [
  ["p50", 0.5],
  ["p90", 0.9],
  ["p95", 0.95],
  ["p99", 0.99],
  ["p999", 0.999],
  ["p9999", 0.9999],
] as const;

/** Reports zeros before the first measurement, because mesos_exporter fails on a missing name. */
export function mesosTimer(
  name: string,
  { recent, lastMs }: HistogramSnapshot,
): Readonly<Record<string, number>> {
  const sorted = Float64Array.from(recent).sort();
  const percentiles = QUANTILES.map(([suffix, quantile]) => [
    `${name}/${suffix}`,
    quantileOf(sorted, quantile),
  ]);
  return {
    [name]: lastMs ?? 0,
    [`${name}/count`]: sorted.length,
    [`${name}/min`]: quantileOf(sorted, 0),
    [`${name}/max`]: quantileOf(sorted, 1),
    ...Object.fromEntries(percentiles),
  };
}

/** Interpolates linearly between neighboring values. */
function quantileOf(sorted: Float64Array, quantile: number): number {
  const position = quantile * (sorted.length - 1);
  const below = sorted[Math.floor(position)] ?? 0;
  const above = sorted[Math.ceil(position)] ?? below;
  return below + (above - below) * (position - Math.floor(position));
}
