// Runs an array of short tasks on Tepui, and then on Slurm.
import { execFile } from "node:child_process";
import { loadavg } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { ensurePrograms } from "../../test/support/programs.ts";
import { parseOptions, report, selectParts } from "../suite/benchmark.ts";
import { type Cell, cost, rate, reference, type Target } from "../suite/table.ts";
import { measureSyncMs } from "./disk.ts";
import type { SlurmOptions } from "./slurm.ts";
import { runOnTepui } from "./tepui.ts";
import { CPUS } from "./workload.ts";

const TARGET_TASKS_PER_SECOND = 180;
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

const options = parseOptions(
  `Runs an array of short tasks on ${CPUS} declared CPUs, against Slurm. Needs root.`,
  {
    only: ["", "the systems to run: tepui, slurm"],
    tasks: [3_000, "tasks of Tepui's array"],
    slurmTasks: [160, "tasks of Slurm's array"],
    schedulerParameters: ["batch_sched_delay=0,sched_min_interval=0", "Slurm's SchedulerParameters"],
    profiles: ["", "write the CPU profiles of Tepui's processes to this directory"],
  },
);
const parts = selectParts(options.only, ["tepui", "slurm"]);
if (process.getuid?.() !== 0) throw new Error("this benchmark needs root to create cgroups and namespaces");
if (parts.has("slurm")) await ensurePrograms(["ip", "mount", "munged", "sbatch", "slurmctld", "slurmd"]);
const interrupted = new AbortController();
const { signal } = interrupted;
for (const name of ["SIGINT", "SIGTERM"]) process.on(name, () => interrupted.abort());

/** The network has only loopback, and the kernel ends every process when slurm.ts exits. @returns seconds */
async function runOnSlurm(slurm: SlurmOptions): Promise<number> {
  const script = [process.execPath, ...process.execArgv, join(import.meta.dirname, "slurm.ts")];
  const args = [...UNSHARE, "sh", "-c", INIT, "sh", ...script, JSON.stringify(slurm)];
  return Number((await promisify(execFile)("unshare", args, { signal, killSignal: "SIGKILL" })).stdout);
}

console.error(`load average: ${loadavg()[0]}`);
const sync = reference(await measureSyncMs(), "ms");
const rows: (readonly Cell[])[] = [];
const targets: Target[] = [];
if (parts.has("tepui")) {
  const { seconds, cpuMs } = await runOnTepui(options.tasks, options.profiles, signal);
  const figure = rate(options.tasks / seconds);
  const perTask = cpuMs.map((ms) => cost(ms / options.tasks, "ms"));
  rows.push(["Tepui", reference(options.tasks), sync, figure, ...perTask]);
  targets.push({ name: "short tasks per second", figure, bound: TARGET_TASKS_PER_SECOND });
}
if (parts.has("slurm")) {
  const { slurmTasks: tasks, schedulerParameters } = options;
  const seconds = await runOnSlurm({ tasks, schedulerParameters });
  rows.push(["Slurm", reference(tasks), sync, reference(tasks / seconds), "", "", ""]);
}
report({
  id: "arrays",
  columns: ["System", "Tasks", "Disk sync", "Tasks/s", "Master's CPU per task", "Agent's", "Framework's"],
  rows,
  targets,
});
