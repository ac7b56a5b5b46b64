// Counts the leader's work. Unlike its CPU time, these figures hardly depend on the machine's speed.
import { readFileSync } from "node:fs";

const METRICS = {
  launches: "tepui_tasks_launched_total",
  preempted: "tepui_tasks_preempted_total",
  offers: "tepui_offers_made_total",
  events: "tepui_events_total",
  entries: "tepui_raft_commit_index",
  logBytes: "tepui_log_written_bytes_total",
} as const;

/** `writes` are the write system calls of all threads, most of which go to the agents' sockets. */
export type Counts = Readonly<Record<keyof typeof METRICS | "writes", number>>;

/** The sum over the metric's series in a Prometheus exposition. */
export function sumOfMetric(exposition: string, name: string): number {
  const series = exposition.matchAll(new RegExp(`^${name}(?:{.*})? (.+)$`, "gm"));
  return series.reduce((sum, [, value]) => sum + Number(value), 0);
}

export function countsOf(exposition: string, pid: number): Counts {
  const writes = Number(/syscw: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, "latin1"))?.[1]);
  return mapCounts((name) => (name === "writes" ? writes : sumOfMetric(exposition, METRICS[name])));
}

export function mapCounts(countOf: (name: keyof Counts) => number): Counts {
  const names = [...Object.keys(METRICS), "writes"] as readonly (keyof Counts)[];
  return Object.fromEntries(names.map((name) => [name, countOf(name)])) as Counts;
}
