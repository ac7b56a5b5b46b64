// Lists the processes of one container, and reads its network and disk counters.
import { readFile, readlink } from "node:fs/promises";
import { cpus, totalmem, uptime } from "node:os";
import { join } from "node:path";
import type {
  ContainerProcess,
  ContainerStatistics,
  DiskCounters,
  InterfaceCounters,
} from "../../../contract/container-control.ts";
import type { ContainerId } from "../../../kernel/ids.ts";
import { ProcessTable } from "../proc.ts";
import { cgroupsOf, membersOf, numbersIn, TICKS_PER_SECOND, textOf } from "./statistics.ts";

const PTS_MAJOR = 136;
/** A command line can be megabytes long. */
const COMMAND_LINE_BYTES_MAX = 4_096;

/** @param pid any process of the container */
export async function listProcesses(id: ContainerId, pid: number): Promise<readonly ContainerProcess[]> {
  const pids = await membersOf(await cgroupsOf(id, pid), new ProcessTable(), pid);
  const processes: ContainerProcess[] = [];
  for (const each of pids.toSorted((a, b) => a - b)) {
    const process = await readProcess(each).catch(() => undefined);
    if (process !== undefined) processes.push(process);
  }
  return processes;
}

/** Rejects if the process has exited. */
async function readProcess(pid: number): Promise<ContainerProcess> {
  const read = (name: string) => readFile(`/proc/${pid}/${name}`, "utf8");
  const [stat, status, commandLine] = await Promise.all([read("stat"), read("status"), read("cmdline")]);
  const nameEnd = stat.lastIndexOf(")");
  const fields = stat.slice(nameEnd + 2).split(" ");
  // Numbered as in proc_pid_stat(5).
  const field = (number: number) => Number(fields[number - 3]);
  const residentBytes = Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1_024;
  return {
    pid,
    parent: field(4),
    uid: Number(/^Uid:\s+\d+\s+(\d+)/m.exec(status)?.[1] ?? 0),
    state: fields[0] ?? "",
    name: stat.slice(stat.indexOf("(") + 1, nameEnd),
    argv:
      commandLine === "" ? [] : commandLine.slice(0, COMMAND_LINE_BYTES_MAX).replace(/\0+$/, "").split("\0"),
    terminal: field(7) >> 8 === PTS_MAJOR ? `pts/${field(7) & 0xff}` : null,
    ageSeconds: Math.max(0, uptime() - field(22) / TICKS_PER_SECOND),
    cpuSeconds: (field(14) + field(15)) / TICKS_PER_SECOND,
    virtualBytes: field(23),
    residentBytes,
    memoryShare: residentBytes / totalmem(),
  };
}

export async function readCounters(
  id: ContainerId,
  pid: number,
): Promise<Omit<ContainerStatistics, "usage">> {
  const cgroups = await cgroupsOf(id, pid);
  const memory = await numbersIn(cgroups.get("memory") ?? cgroups.get(""), "memory.stat");
  const [v1Dir, v2Dir] = [cgroups.get("blkio"), cgroups.get("")];
  const ioFile = v1Dir ? join(v1Dir, "blkio.throttle.io_service_bytes") : v2Dir && join(v2Dir, "io.stat");
  const cpuCount = cpus().length;
  return {
    inactiveFileBytes: memory.get("total_inactive_file") ?? memory.get("inactive_file") ?? 0,
    interfaces: await readInterfaces(pid),
    disks: ioFile === undefined ? [] : parseDisks(await textOf(ioFile)),
    host: { cpus: cpuCount, cpuSeconds: uptime() * cpuCount, memoryBytes: totalmem() },
  };
}

/** Empty on the host's network, whose traffic is not the container's. */
export async function readInterfaces(pid: number): Promise<ContainerStatistics["interfaces"]> {
  return (await hasOwnNetwork(pid)) ? parseInterfaces(await textOf(`/proc/${pid}/net/dev`)) : {};
}

async function hasOwnNetwork(pid: number): Promise<boolean> {
  const [own, agents] = await Promise.all(
    [pid, "self"].map((each) => readlink(`/proc/${each}/ns/net`).catch(() => "")),
  );
  return own !== "" && own !== agents;
}

/** Parses /proc/net/dev, which has eight columns for each direction. */
export function parseInterfaces(text: string): ContainerStatistics["interfaces"] {
  const counters = ([
    bytes = 0,
    packets = 0,
    errors = 0,
    dropped = 0,
  ]: readonly number[]): InterfaceCounters => ({
    bytes,
    packets,
    errors,
    dropped,
  });
  const entries = [...text.matchAll(/^ *([^\s:]+): *(\d.*)$/gm)].flatMap(([, name = "", columns = ""]) => {
    const numbers = columns.split(/ +/).map(Number);
    return name === "lo"
      ? []
      : [[name, { received: counters(numbers), sent: counters(numbers.slice(8)) }] as const];
  });
  return Object.fromEntries(entries);
}

/** Parses io.stat of cgroup v2 (`8:0 rbytes=1 wbytes=2 …`), or blkio's lines of v1 (`8:0 Read 1`). */
export function parseDisks(text: string): readonly DiskCounters[] {
  const devices = new Set(text.match(/^\d+:\d+/gm));
  return [...devices].map((device) => {
    const [major = 0, minor = 0] = device.split(":").map(Number);
    const bytes = (label: string) =>
      Number(new RegExp(`^${device} .*?\\b(?:${label})(\\d+)`, "m").exec(text)?.[1] ?? 0);
    return { major, minor, readBytes: bytes("rbytes=|Read "), writtenBytes: bytes("wbytes=|Write ") };
  });
}
