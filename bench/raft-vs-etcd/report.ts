// Formats the results, their ratios to etcd, and whether they meet the targets.
import type { FailoverResult } from "./failover.ts";
import { median } from "./level.ts";
import type { WritePath, Writes, WritesRow } from "./writes.ts";

export interface Results {
  readonly machine: string;
  readonly writes: Writes | null;
  readonly failover: FailoverResult | null;
}

export interface Target {
  readonly label: string;
  readonly value: number;
  readonly bound: number;
  /** Whether the figure should be at least or at most the bound. */
  readonly kind: "at least" | "at most";
  readonly unit: string;
}

const FAILOVER_MS = 500;

export function isMet({ kind, value, bound }: Target): boolean {
  return kind === "at least" ? value >= bound : value <= bound;
}

export function targetsOf(results: Results): readonly Target[] {
  return [
    ...(results.writes === null ? [] : writeTargets(results.writes)),
    ...(results.failover === null ? [] : [failoverTarget(results.failover)]),
  ];
}

function writeTargets(writes: Writes): readonly Target[] {
  const level = (workload: WritePath, writers: number) =>
    writes.rows.find((row) => row.workload === workload && row.writers === writers)?.level;
  const etcd = (writers: number) => level("etcd, gRPC", writers);
  const agents = (writers: number) => level("Tepui, agent protocol", writers);
  const perf = writes.checkPerf.map(({ writesPerSecond }) => writesPerSecond);
  const own = etcd(1000)?.writesPerSecond ?? Number.NaN;
  const better = Math.max(own, ...(perf.length === 0 ? [] : [median(perf)]));
  const ratio = (above: number | undefined, below: number | undefined): number =>
    (above ?? Number.NaN) / (below ?? Number.NaN);
  const toEtcd = { unit: "× etcd" } as const;
  return [
    {
      label: "agent protocol, 1,000 writers: writes/s",
      value: ratio(agents(1000)?.writesPerSecond, better),
      bound: 5,
      kind: "at least",
      ...toEtcd,
    },
    {
      label: "agent protocol, 1,000 writers: p99",
      value: ratio(agents(1000)?.p99, etcd(1000)?.p99),
      bound: 0.2,
      kind: "at most",
      ...toEtcd,
    },
    {
      label: "agent protocol, one writer: p50",
      value: ratio(agents(1)?.p50, etcd(1)?.p50),
      bound: 1,
      kind: "at most",
      ...toEtcd,
    },
    {
      label: "HTTP calls, 1,000 writers: writes/s",
      value: ratio(level("Tepui, HTTP calls", 1000)?.writesPerSecond, better),
      bound: 1.5,
      kind: "at least",
      ...toEtcd,
    },
  ];
}

function failoverTarget({ kills, median: value }: FailoverResult): Target {
  return {
    label: `SIGKILL of the leader to the next commit, median of ${kills}`,
    value,
    bound: FAILOVER_MS,
    kind: "at most",
    unit: "ms",
  };
}

export function formatResults(results: Results): string {
  const parts = [results.machine];
  if (results.writes !== null) parts.push(writesText(results.writes));
  if (results.failover !== null) parts.push(failoverText(results.failover));
  const targets = targetsOf(results).map((target) => [
    isMet(target) ? "met" : "MISSED",
    target.label,
    `${formatNumber(target.value)} ${target.unit}`,
    `${target.kind} ${formatNumber(target.bound)}`,
  ]);
  parts.push(table([["", "target", "measured", "required"], ...targets]));
  return parts.join("\n\n");
}

function writesText({ etcdVersion, rows, checkPerf }: Writes): string {
  const head = [
    "1 KB writes, medians",
    "writers",
    "writes/s",
    "p50 ms",
    "p99 ms",
    "member cores",
    "client cores",
  ];
  const body = rows
    .toSorted((a, b) => a.writers - b.writers)
    .map(({ workload, writers, level }) => [
      workload,
      String(writers),
      formatNumber(level.writesPerSecond),
      ...[level.p50, level.p99, level.memberCores, level.clientCores].map((value) => value.toFixed(2)),
    ]);
  const perf = checkPerf.map(
    ({ writesPerSecond, slowestSeconds }) =>
      `${formatNumber(writesPerSecond)} writes/s, slowest ${slowestSeconds} s`,
  );
  const own = `etcd ${etcdVersion}, etcdctl check perf --load=xl: ${perf.length === 0 ? "no result" : perf.join("; ")}`;
  return `${table([head, ...body])}\n${own}\n${ratiosText(rows)}`;
}

/** Tepui's results as ratios to etcd's, with the same number of writers and the same kind of client. */
function ratiosText(rows: readonly WritesRow[]): string {
  const lines = rows.flatMap(({ workload, writers, level }) => {
    const etcd = rows.find((row) => row.workload === "etcd, gRPC" && row.writers === writers)?.level;
    if (etcd === undefined || workload === "etcd, gRPC") return [];
    const ratios = [level.writesPerSecond / etcd.writesPerSecond, level.p50 / etcd.p50, level.p99 / etcd.p99];
    return [[workload, String(writers), ...ratios.map((ratio) => ratio.toFixed(2))]];
  });
  return table([["ratio to etcd", "writers", "writes/s", "p50", "p99"], ...lines]);
}

function failoverText({ kills, median: middle, p99, shortest }: FailoverResult): string {
  return `${kills} leaders killed; ms to the next commit: median ${formatNumber(middle)}, p99 ${formatNumber(p99)}, shortest ${formatNumber(shortest)}`;
}

/** Left-aligns the first column and right-aligns the others. */
function table(cells: readonly (readonly string[])[]): string {
  const widths = (cells[0] ?? []).map((_, i) => Math.max(...cells.map((row) => row[i]?.length ?? 0)));
  return cells
    .map((row) =>
      row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i] ?? 0) : cell.padStart(widths[i] ?? 0))),
    )
    .map((row) => row.join("  "))
    .join("\n");
}

/** Rounds to three significant digits, or to an integer from 100. */
function formatNumber(value: number): string {
  return value >= 100 ? Math.round(value).toLocaleString("en") : value.toPrecision(3);
}
