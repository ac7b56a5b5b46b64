// Reads a process's CPU time and memory from /proc.
import { readdirSync, readFileSync } from "node:fs";

/** The CPU time of the process's live threads, in milliseconds. /proc/<pid>/stat has a resolution of only 10 ms. */
export function cpuMs(pid: number): number {
  const nanos = (thread: string) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "latin1"), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nanos(thread), 0) / 1e6;
}

export function megabytes(pid: number, field: "Rss" | "Pss" | "Anonymous"): number {
  const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, "latin1");
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(rollup)?.[1]) / 1_024;
}
