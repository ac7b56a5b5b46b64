// Plots shares and pending tasks over time as SVG 1.1, in three panels: the actual history, the simulated recorded
// policy and the simulated other policy. The similarity of the first two shows how reliable the third is.

import { maxOf } from "../../kernel/lists.ts";
import type { WhatifReport } from "./report.ts";
import type { RunStats, StatsRow } from "./stats.ts";

const WIDTH = 1_240;
const PANEL_HEIGHT = 250;
const TOP = 40;
const PLOT_HEIGHT = 180;
const SHARES_LEFT = 60;
const WAITING_LEFT = 580;
const PLOT_WIDTH = 440;
const LEGEND_LEFT = 1_040;
const ROLES_PLOTTED_MAX = 12;
const LABEL_CHARACTERS_MAX = 24;
/** Grid lines, not counting the x-axis. */
const GRID_LINES = 4;
const TICKS_MAX = 8;
/** The Okabe-Ito palette, which is safe for color blindness. Dashed lines are used when the colors repeat. */
const COLORS = ["#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9"];

type Plotted = Pick<WhatifReport, "from" | "until" | "recorded" | "baseline" | "other">;

interface Plot {
  readonly left: number;
  readonly title: string;
  /** The value at the top of the y-axis. */
  readonly largest: number;
  readonly label: (value: number) => string;
  readonly values: (row: StatsRow) => readonly number[];
}

/**
 * Plots the roles that have the largest shares or pending tasks in any run. All panels use the same colors and scales.
 */
export function renderSharesSvg(report: Plotted): string {
  const runs: readonly (readonly [RunStats, string])[] = [
    [report.recorded, "actual history"],
    [report.baseline, "recorded policy, simulated"],
    [report.other, "other policy, simulated"],
  ];
  const roles = selectRoles(runs.map(([stats]) => stats));
  const peak = maxOf(
    runs.flatMap(([{ rows }]) => roleRows(rows).map(peakOf)),
    1,
  );
  const largest = GRID_LINES * Math.ceil(peak / GRID_LINES);
  const height = runs.length * PANEL_HEIGHT + 10;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img" font-family="sans-serif" font-size="12">`,
    "<title>Shares and waiting tasks by role</title>",
    `<rect width="${WIDTH}" height="${height}" fill="#ffffff"/>`,
    ...runs.map(([stats, title], at) => panel(report, stats, roles, title, at * PANEL_HEIGHT, largest)),
    "</svg>",
    "",
  ].join("\n");
}

function roleRows(rows: readonly StatsRow[]): readonly StatsRow[] {
  return rows.filter(({ frameworkId }) => frameworkId === null);
}

function peakOf({ waitingTasks }: StatsRow): number {
  return waitingTasks.reduce((peak, count) => Math.max(peak, count), 0);
}

function selectRoles(runs: readonly RunStats[]): readonly string[] {
  const weights = new Map<string, number>();
  const rows = runs.flatMap((run) => roleRows(run.rows));
  for (const row of rows) {
    const weight = row.meanShare + row.meanOffered + (peakOf(row) > 0 ? 1 : 0);
    weights.set(row.role, Math.max(weights.get(row.role) ?? 0, weight));
  }
  const sorted = [...weights].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1));
  return sorted.slice(0, ROLES_PLOTTED_MAX).map(([role]) => role);
}

function panel(
  { from, until }: Plotted,
  stats: RunStats,
  roles: readonly string[],
  title: string,
  y: number,
  pendingMax: number,
): string {
  const seconds = (until - from) / 1_000;
  const shares: Plot = {
    left: SHARES_LEFT,
    title: `Dominant share used by role: ${title}`,
    largest: 1,
    label: (value) => `${Math.round(value * 100)} %`,
    values: (row) => row.shares,
  };
  const waiting: Plot = {
    left: WAITING_LEFT,
    title: "Tasks waiting",
    largest: pendingMax,
    label: String,
    values: (row) => row.waitingTasks,
  };
  return [
    `<g transform="translate(0 ${y})">`,
    ...plot(shares, stats, roles, seconds),
    ...plot(waiting, stats, roles, seconds),
    ...roles.flatMap(legend),
    "</g>",
  ].join("\n");
}

function plot(spec: Plot, stats: RunStats, roles: readonly string[], seconds: number): readonly string[] {
  const { left, title, largest, label, values } = spec;
  const lines = [`<text x="${left}" y="${TOP - 14}" font-size="14">${title}</text>`];
  for (let line = 0; line <= GRID_LINES; line++) {
    const fraction = line / GRID_LINES;
    const y = coordinate(TOP + PLOT_HEIGHT * (1 - fraction));
    lines.push(`<line x1="${left}" y1="${y}" x2="${left + PLOT_WIDTH}" y2="${y}" stroke="#dddddd"/>`);
    lines.push(`<text x="${left - 8}" y="${y}" dy="4" text-anchor="end">${label(largest * fraction)}</text>`);
  }
  for (const at of ticks(seconds)) {
    const x = coordinate(left + (PLOT_WIDTH * at) / Math.max(seconds, Number.MIN_VALUE));
    lines.push(
      `<line x1="${x}" y1="${TOP + PLOT_HEIGHT}" x2="${x}" y2="${TOP + PLOT_HEIGHT + 4}" stroke="#888888"/>`,
    );
    lines.push(`<text x="${x}" y="${TOP + PLOT_HEIGHT + 18}" text-anchor="middle">${at} s</text>`);
  }
  for (const [seriesIndex, role] of roles.entries()) {
    const row = stats.rows.find((each) => each.role === role && each.frameworkId === null);
    lines.push(polyline(row === undefined ? [0] : values(row), left, largest, seriesIndex));
  }
  return lines;
}

/** Returns round tick values in seconds, with at most TICKS_MAX intervals. */
function ticks(seconds: number): readonly number[] {
  if (!(seconds > 0)) return [0];
  const rough = seconds / TICKS_MAX;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map((each) => each * power).find((each) => each >= rough) ?? rough;
  const count = Math.floor(seconds / step + 1e-9);
  return Array.from({ length: count + 1 }, (_, at) => Number((at * step).toPrecision(6)));
}

function polyline(values: readonly number[], left: number, largest: number, seriesIndex: number): string {
  const points = values.map((value, at) => {
    const x = left + (PLOT_WIDTH * at) / Math.max(1, values.length - 1);
    const y = TOP + PLOT_HEIGHT * (1 - Math.min(1, value / largest));
    return `${coordinate(x)},${coordinate(y)}`;
  });
  return `<polyline points="${points.join(" ")}" fill="none" stroke-width="1.5" ${stroke(seriesIndex)}/>`;
}

function legend(role: string, seriesIndex: number): readonly string[] {
  const x = LEGEND_LEFT;
  const y = TOP + 6 + seriesIndex * 16;
  const name = [...role];
  const label =
    name.length > LABEL_CHARACTERS_MAX ? `${name.slice(0, LABEL_CHARACTERS_MAX - 1).join("")}…` : role;
  return [
    `<line x1="${x}" y1="${y}" x2="${x + 20}" y2="${y}" stroke-width="2" ${stroke(seriesIndex)}/>`,
    `<text x="${x + 26}" y="${y}" dy="4">${escapeXml(label)}</text>`,
  ];
}

function stroke(seriesIndex: number): string {
  const color = COLORS[seriesIndex % COLORS.length] ?? "#000000";
  return seriesIndex < COLORS.length ? `stroke="${color}"` : `stroke="${color}" stroke-dasharray="5 3"`;
}

function coordinate(value: number): string {
  return String(Math.round(value * 10) / 10);
}

/** Also replaces control characters, which XML 1.0 does not allow. */
function escapeXml(text: string): string {
  return text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll('"', "&quot;")
    .replace(/\p{Cc}|\p{Cs}|[\ufffe\uffff]/gu, "\ufffd");
}
