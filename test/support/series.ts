// Reads the Prometheus text format.

/** The values of one workload's series, by the metric's name without `tepui_`. */
export function seriesIn(text: string, name: string): Readonly<Record<string, number>> {
  return Object.fromEntries(
    [...text.matchAll(/^tepui_(\w+)\{(.*)\} (\S+)$/gm)]
      .filter(([, , labels]) => labels?.includes(`name="${name}"`))
      .map(([, metric, , value]) => [metric, Number(value)]),
  );
}
