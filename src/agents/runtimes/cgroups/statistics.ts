// Reads a container's resource usage on demand from cgroup v1 or v2, falling back to its processes in /proc.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { ResourceStatistics } from "../../../contract/types.ts";
import type { ContainerId } from "../../../kernel/ids.ts";
import { ProcessTable } from "../proc.ts";
import { cgroupPids } from "./cgroups.ts";
import { memoryValue, workingSetBytes } from "./memory.ts";
import { type CgroupMount, parseCgroupMounts, parseMembership } from "./mounts.ts";
import { TEPUI_CGROUP } from "./placement.ts";

/** USER_HZ: the time unit of /proc and cgroup v1 on every architecture that Node supports. */
export const TICKS_PER_SECOND = 100;
const US_PER_SECOND = 1_000_000;
const NS_PER_SECOND = 1_000_000_000;
const MS_PER_SECOND = 1_000;

type Statistics = (id: ContainerId, pid: number) => Promise<ResourceStatistics | null>;

/** Host state shared by all containers. */
interface HostInfo {
  readonly mounts: readonly CgroupMount[];
  readonly table: ProcessTable;
}

/** Creates a runtime's statistics reader. It reads the mounts once, and concurrent calls share one /proc scan. */
export function containerStatistics(): Statistics {
  let host: Promise<HostInfo> | null = null;
  return async (id, pid) => {
    host ??= readHostInfo();
    return pid <= 0 ? null : await statisticsOf(await host, id, pid);
  };
}

async function readHostInfo(): Promise<HostInfo> {
  return { mounts: parseCgroupMounts(await textOf("/proc/self/mountinfo")), table: new ProcessTable() };
}

/**
 * Returns null if the container has no processes.
 * @param pid any of its processes
 */
async function statisticsOf(
  { mounts, table }: HostInfo,
  id: ContainerId,
  pid: number,
): Promise<ResourceStatistics | null> {
  const cgroups = cgroupsIn(await textOf(`/proc/${pid}/cgroup`), mounts, id);
  const processes = await timesOf(await membersOf(cgroups, table, pid));
  if (processes.length === 0) return null;
  return {
    timestamp: Date.now() / MS_PER_SECOND,
    ...(await cpuStatistics(cgroups, processes)),
    ...(await memoryStatistics(cgroups, processes)),
    processes: processes.length,
    threads: processes.reduce((sum, { threads }) => sum + threads, 0),
  };
}

/** Without cgroups, a container's processes are those of its session. */
export async function membersOf(
  cgroups: Cgroups,
  table: ProcessTable,
  pid: number,
): Promise<readonly number[]> {
  // Each of the container's cgroups lists all its processes.
  const [anyCgroup] = cgroups.values();
  const members = anyCgroup === undefined ? [] : await cgroupPids([anyCgroup]);
  return members.length > 0 ? members : (await table.sessionMembers(pid)).map((each) => each.pid);
}

/** The container's cgroup directory by controller. The key "" is the v2 cgroup. */
type Cgroups = ReadonlyMap<string, string>;

export async function cgroupsOf(id: string, pid: number): Promise<Cgroups> {
  const { mounts } = await readHostInfo();
  return cgroupsIn(await textOf(`/proc/${pid}/cgroup`), mounts, id);
}

/**
 * Finds a container's cgroups from one of its processes. Also works for nested containers.
 * @param text contents of /proc/<pid>/cgroup
 */
export function cgroupsIn(text: string, mounts: readonly CgroupMount[], id: string): Cgroups {
  const found = new Map<string, string>();
  for (const [controller, dir] of parseMembership(text, mounts)) {
    // Cut the path after the container's own cgroup, which may have children that the container created.
    const parts = dir.split("/");
    const end = parts.lastIndexOf(id);
    if (parts.slice(0, Math.max(end, 0)).includes(TEPUI_CGROUP))
      found.set(controller, parts.slice(0, end + 1).join("/"));
  }
  return found;
}

interface ProcessTimes {
  readonly userTicks: number;
  readonly systemTicks: number;
  readonly threads: number;
  readonly rssBytes: number;
}

async function timesOf(pids: readonly number[]): Promise<readonly ProcessTimes[]> {
  const found = await Promise.all(pids.map(timesOfProcess));
  return found.filter((each) => each !== null);
}

/** Includes reaped children. The proc_pid_stat(5) fields are indexed from after the command name. */
async function timesOfProcess(pid: number): Promise<ProcessTimes | null> {
  const line = await textOf(`/proc/${pid}/stat`);
  const fields = line
    .slice(line.lastIndexOf(")") + 2)
    .split(" ")
    .map(Number);
  const [user = 0, system = 0, childrenUser = 0, childrenSystem = 0] = fields.slice(11, 15);
  const threads = fields[17];
  if (threads === undefined) return null;
  const rss = /^VmRSS:\s+(\d+) kB$/m.exec(await textOf(`/proc/${pid}/status`))?.[1];
  return {
    userTicks: user + childrenUser,
    systemTicks: system + childrenSystem,
    threads,
    rssBytes: Number(rss ?? 0) * 1_024,
  };
}

async function cpuStatistics(
  cgroups: Cgroups,
  processes: readonly ProcessTimes[],
): Promise<Partial<ResourceStatistics>> {
  const stat = await numbersIn(cgroups.get("cpu") ?? cgroups.get(""), "cpu.stat");
  const accounts = await numbersIn(cgroups.get("cpuacct"), "cpuacct.stat");
  const total = (ticks: (process: ProcessTimes) => number) =>
    processes.reduce((sum, process) => sum + ticks(process), 0);
  const user = accounts.get("user") ?? total(({ userTicks }) => userTicks);
  const system = accounts.get("system") ?? total(({ systemTicks }) => systemTicks);
  const throttled = stat.get("throttled_usec");
  return {
    cpus_user_time_secs: seconds(stat.get("user_usec"), US_PER_SECOND) ?? user / TICKS_PER_SECOND,
    cpus_system_time_secs: seconds(stat.get("system_usec"), US_PER_SECOND) ?? system / TICKS_PER_SECOND,
    ...ifDefined("cpus_nr_periods", stat.get("nr_periods")),
    ...ifDefined("cpus_nr_throttled", stat.get("nr_throttled")),
    ...ifDefined(
      "cpus_throttled_time_secs",
      seconds(throttled, US_PER_SECOND) ?? seconds(stat.get("throttled_time"), NS_PER_SECOND),
    ),
  };
}

/** `rss` is anonymous memory, without the page cache. */
async function memoryStatistics(
  cgroups: Cgroups,
  processes: readonly ProcessTimes[],
): Promise<Partial<ResourceStatistics>> {
  const v1Dir = cgroups.get("memory");
  const dir = v1Dir ?? cgroups.get("");
  const stat = await numbersIn(dir, "memory.stat");
  const statValue = (v1Key: string, v2Key: string) => stat.get(v1Dir === undefined ? v2Key : v1Key);
  const anonymous = statValue("total_rss", "anon");
  if (dir === undefined || anonymous === undefined) {
    return { mem_rss_bytes: processes.reduce((sum, { rssBytes }) => sum + rssBytes, 0) };
  }
  const version = v1Dir === undefined ? 2 : 1;
  const withSwap = await numberIn(dir, version === 2 ? "memory.swap.current" : "memory.memsw.usage_in_bytes");
  const files = statValue("total_cache", "file");
  return {
    mem_rss_bytes: anonymous,
    mem_anon_bytes: anonymous,
    ...ifDefined("mem_total_bytes", memoryValue(version, dir, "usage")),
    ...ifDefined("mem_working_set_bytes", workingSetBytes(version, dir)),
    ...ifDefined("mem_limit_bytes", memoryValue(version, dir, "limit")),
    ...(v1Dir === undefined
      ? ifDefined("mem_swap_bytes", withSwap)
      : ifDefined("mem_total_memsw_bytes", withSwap)),
    ...ifDefined("mem_file_bytes", files),
    ...ifDefined("mem_cache_bytes", files),
    ...ifDefined("mem_mapped_file_bytes", statValue("total_mapped_file", "file_mapped")),
    ...ifDefined("mem_unevictable_bytes", statValue("total_unevictable", "unevictable")),
  };
}

function seconds(value: number | undefined, perSecond: number): number | undefined {
  return value === undefined ? undefined : value / perSecond;
}

function ifDefined<Name extends keyof ResourceStatistics>(
  name: Name,
  value: number | undefined,
): Partial<ResourceStatistics> {
  return value === undefined ? {} : { [name]: value };
}

/** Parses a flat-keyed cgroup file: one name and number per line. */
export async function numbersIn(dir: string | undefined, file: string): Promise<ReadonlyMap<string, number>> {
  if (dir === undefined) return new Map();
  const lines = (await textOf(join(dir, file))).split("\n").map((line) => line.split(" "));
  return new Map(
    lines.filter(([, value]) => value !== undefined).map(([name = "", value]) => [name, Number(value)]),
  );
}

async function numberIn(dir: string | undefined, file: string): Promise<number | undefined> {
  const text = dir === undefined ? "" : (await textOf(join(dir, file))).trim();
  return /^\d+$/.test(text) ? Number(text) : undefined;
}

export async function textOf(path: string): Promise<string> {
  return readFile(path, "latin1").catch(() => "");
}
