// Runs an array of short tasks on Tepui, and then on Slurm.
import { execFile } from "node:child_process";
import { loadavg } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { ensurePrograms } from "../../test/support/programs.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { type Cell, cost, type Headline, rate, reference, type Target } from "../suite/table.ts";
import { measureSyncMs } from "./disk.ts";
import type { MachineUsage } from "./machine.ts";
import type { SlurmOptions } from "./slurm.ts";
import { runOnTepui } from "./tepui.ts";
import type { ArraySize } from "./workload.ts";

const TARGET_CPUS = 128;
const TARGET_RATIO = 3;
const UNSHARE = ["--net", "--mount", "--pid", "--uts", "--kill-child", "--mount-proc"];
const INIT = [
  "ip link set lo up",
  // Slurm resolves with AI_ADDRCONFIG, which fails if 127.0.0.1 is the only address.
  "ip address add 127.0.0.2/8 dev lo",
  "hostname localhost",
  // An empty /run hides the sockets of the host's munged and systemd.
  "mount -t tmpfs tmpfs /run",
  '"$@"',
].join(" && ");

const options = parseOptions("Runs an array of short tasks, against Slurm. Needs root.", {
  only: ["", "the systems to run: tepui, slurm"],
  cpus: [`512,${TARGET_CPUS},8`, "the numbers of CPUs that the machine declares"],
  tasks: [3_000, "tasks of an array"],
  slurmRounds: [24, "the most tasks of Slurm's array for each CPU"],
  schedulerParameters: [
    "batch_sched_delay=0,sched_min_interval=0,default_queue_depth=1000",
    "Slurm's SchedulerParameters",
  ],
  profiles: ["", "write the CPU profiles of Tepui's processes to this directory"],
});
const parts = selectParts(options.only, ["tepui", "slurm"]);
if (process.getuid?.() !== 0) throw new Error("this benchmark needs root to create cgroups and namespaces");
if (parts.has("slurm")) await ensurePrograms(["ip", "mount", "munged", "sbatch", "slurmctld", "slurmd"]);
const interrupted = new AbortController();
const { signal } = interrupted;
for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => interrupted.abort());

/** The network has only loopback, and the kernel ends every process when slurm.ts exits. */
async function runOnSlurm(slurm: SlurmOptions): Promise<MachineUsage> {
  const script = [process.execPath, ...process.execArgv, join(import.meta.dirname, "slurm.ts")];
  const args = [...UNSHARE, "sh", "-c", INIT, "sh", ...script, JSON.stringify(slurm)];
  return JSON.parse((await promisify(execFile)("unshare", args, { signal, killSignal: "SIGKILL" })).stdout);
}

console.error(`load average: ${loadavg()[0]}`);
const sync = reference(await measureSyncMs(), "ms");
const rows: (readonly Cell[])[] = [];

/** @returns tasks per second */
function addRow(system: string, size: ArraySize, usage: MachineUsage, cpuMs?: readonly number[]): number {
  const { seconds, busyMs, idleMs } = usage;
  const [speed, time] = cpuMs === undefined ? [reference, reference] : [rate, cost];
  rows.push([
    `${system}, ${size.cpus} CPUs`,
    reference(size.tasks),
    sync,
    speed(size.tasks / seconds),
    reference((100 * busyMs) / (busyMs + idleMs), "%"),
    time(busyMs / size.tasks, "ms"),
    ...(cpuMs?.map((ms) => cost(ms / size.tasks, "ms")) ?? ["", "", ""]),
  ]);
  return size.tasks / seconds;
}

async function measureTepui(cpus: number): Promise<number> {
  const size = { cpus, tasks: options.tasks };
  const usage = await runOnTepui(size, options.profiles, signal);
  return addRow("Tepui", size, usage, usage.cpuMs);
}

async function measureSlurm(cpus: number): Promise<number> {
  const size = { cpus, tasks: Math.min(options.tasks, options.slurmRounds * cpus) };
  return addRow(
    "Slurm",
    size,
    await runOnSlurm({ ...size, schedulerParameters: options.schedulerParameters }),
  );
}

const targets: Target[] = [];
const headlines: Headline[] = [];
for (const cpus of options.cpus.split(",").map(Number)) {
  const ours = parts.has("tepui") ? await measureTepui(cpus) : null;
  const theirs = parts.has("slurm") ? await measureSlurm(cpus) : null;
  if (ours === null || theirs === null) continue;
  // With few CPUs, Slurm waits for its next round of scheduling. The headline is the size at which it is fastest.
  if (theirs > (headlines[0]?.peer?.value ?? 0))
    headlines[0] = {
      name: `Short tasks per second on ${cpus} declared CPUs`,
      figure: rate(ours),
      peer: { name: "Slurm 22.05", value: theirs },
    };
  if (cpus === TARGET_CPUS)
    targets.push({
      name: `short tasks on ${cpus} CPUs, relative to Slurm`,
      figure: rate(ours / theirs, "×"),
      bound: TARGET_RATIO,
    });
}
report({
  id: "arrays",
  columns: [
    "System",
    "Tasks",
    "Disk sync",
    "Tasks/s",
    "Cores busy",
    "Machine's CPU per task",
    "Master's",
    "Agent's",
    "Framework's",
  ],
  rows,
  targets,
  headlines,
});
