// Renders the results as two SVG plots over the service framework's decision time. The first is log-log.
import { linear, logarithmic, renderPlots, type Series } from "../plot.ts";

export interface Curve {
  readonly name: string;
  readonly color: string;
  readonly points: readonly Point[];
}

export interface Point {
  /** Milliseconds, above 0. */
  readonly decisionMs: number;
  readonly meanWaitMs: number;
  /** 0 to 1. */
  readonly unplaced: number;
}

/** @param title shown above both plots */
export function renderSvg(title: string, curves: readonly Curve[]): string {
  const decision = logarithmic("decision time of the service framework per job", [
    [100, "0.1 s"],
    [1_000, "1 s"],
    [10_000, "10 s"],
    [100_000, "100 s"],
  ]);
  const wait = logarithmic("mean wait of batch jobs", [
    [100, "0.1 s"],
    [1_000, "1 s"],
    [10_000, "10 s"],
    [100_000, "100 s"],
    [1_000_000, "1,000 s"],
  ]);
  const max = Math.max(0.05, ...curves.flatMap(({ points }) => points.map(({ unplaced }) => unplaced)));
  const lost = linear(
    "batch jobs abandoned or unplaced at the end",
    max,
    2,
    (value) => `${(value * 100).toFixed(1)} %`,
  );
  const series = (of: (point: Point) => number): readonly Series[] =>
    curves.map((curve) => ({ ...curve, points: curve.points.map((point) => [point.decisionMs, of(point)]) }));
  return renderPlots(title, decision, [
    { y: wait, series: series(({ meanWaitMs }) => meanWaitMs) },
    { y: lost, series: series(({ unplaced }) => unplaced) },
  ]);
}
