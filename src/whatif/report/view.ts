// The series of a what-if report that the web UI plots.

import { assumptionsOf } from "./assumptions.ts";
import type { WhatifReport } from "./report.ts";
import type { StatsRow } from "./stats.ts";

/** The number of points per series, enough for a full-width chart. */
const POINTS = 100;

export function whatifView(report: WhatifReport) {
  const { from, until, baseline, other } = report;
  const isRole = ({ frameworkId }: StatsRow): boolean => frameworkId === null;
  const before = baseline.rows.filter(isRole);
  const after = new Map(other.rows.filter(isRole).map((row) => [row.role, row]));
  return {
    from,
    until,
    roles: before.map((row) => ({
      role: row.role,
      before: toSeries(row),
      after: toSeries(after.get(row.role) ?? row),
    })),
    assumptions: assumptionsOf(report).map((text) => text.replaceAll("\n  ", " ")),
  };
}

function toSeries({
  started,
  waiting,
  preempted,
  lostCpuSeconds,
  meanWaitMs,
  meanShare,
  shares,
  waitingTasks,
}: StatsRow) {
  return {
    started,
    waiting,
    preempted,
    lostCpuSeconds,
    meanWaitMs,
    meanShare,
    shares: downsample(shares),
    waitingTasks: downsample(waitingTasks),
  };
}

function downsample(values: readonly number[]): readonly number[] {
  const step = Math.max(1, values.length / POINTS);
  return values.filter((_, i) => Math.floor(i / step) !== Math.floor((i - 1) / step));
}
