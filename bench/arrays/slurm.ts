// Runs the array on Slurm and prints its usage. main.ts starts it in closed namespaces. Slurm runs as an unprivileged
// user, so it cannot create a cgroup or change a setting of the machine.
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { DEFAULT_PATH } from "../../src/agents/runtimes/programs.ts";
import { assert } from "../../src/kernel/assert.ts";
import { NOBODY, waitUntil } from "../nomad/side.ts";
import { type MachineUsage, measureMachine } from "./machine.ts";
import { type ArraySize, COMMAND, WARM_UP_ROUNDS } from "./workload.ts";

export interface SlurmOptions extends ArraySize {
  readonly schedulerParameters: string;
}

assert(Object.keys(networkInterfaces()).join() === "lo", "Slurm may run only in a closed network namespace");
const { cpus, tasks, schedulerParameters } = JSON.parse(process.argv[2] ?? "") as SlurmOptions;
process.setgroups?.([]);
process.setgid?.(NOBODY);
process.setuid?.(NOBODY);
const directory = mkdtempSync(join(tmpdir(), "tepui-bench-slurm-"));
process.on("exit", () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
// munged requires that everyone can reach its socket.
chmodSync(directory, 0o755);
const path = (name: string): string => join(directory, name);
const context = { cwd: directory, env: { PATH: DEFAULT_PATH, SLURM_CONF: path("slurm.conf") } };

const CLUSTER = `
ClusterName=bench
SlurmctldHost=localhost(127.0.0.1)
SlurmUser=nobody
SlurmdUser=nobody
AuthInfo=socket=${path("munge.socket")}
StateSaveLocation=${path("state")}
SlurmdSpoolDir=${path("spool")}
SlurmctldPidFile=${path("slurmctld.pid")}
SlurmdPidFile=${path("slurmd.pid")}
MailProg=/bin/true
MpiDefault=none
ProctrackType=proctrack/pgid
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SlurmdParameters=config_overrides
MaxArraySize=${tasks + WARM_UP_ROUNDS * cpus}
NodeName=localhost NodeAddr=127.0.0.1 CPUs=${cpus}
PartitionName=all Nodes=localhost Default=YES
`;
/** From Slurm's High Throughput Computing Administration Guide. */
const TUNING = `
AccountingStorageType=accounting_storage/none
JobAcctGatherType=jobacct_gather/none
JobCompType=jobcomp/none
MaxJobCount=100000
MinJobAge=2
PriorityType=priority/basic
SchedulerType=sched/builtin
SchedulerParameters=${schedulerParameters}
SlurmctldPort=6820-6823
SlurmctldDebug=error
SlurmdDebug=error
`;

function start(program: string, args: readonly string[]): void {
  spawn(program, args, { ...context, stdio: ["ignore", 2, 2] }).once("exit", (code) => {
    throw new Error(`${program} exited with code ${code}`);
  });
}

async function output(program: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args, context)).stdout.trim();
}

/** Counts the output files, because polling the controller would slow it down. */
async function runArray(count: number): Promise<MachineUsage> {
  const outputs = mkdtempSync(path("output-"));
  const usage = await measureMachine(async () => {
    await output("sbatch", [`--array=1-${count}`, `--output=${outputs}/%a`, `--wrap=${COMMAND}`]);
    await waitUntil(`${count} tasks`, async () => readdirSync(outputs).length === count);
    await waitUntil("an empty queue", async () => (await output("squeue", ["--noheader"])) === "");
  });
  for (const name of readdirSync(outputs))
    assert(readFileSync(join(outputs, name), "utf8") === "done\n", "a task failed", { name });
  return usage;
}

// Without the directory, slurmd cannot save the machine's topology for its tasks.
mkdirSync(path("spool"));
writeFileSync(path("slurm.conf"), CLUSTER + TUNING);
writeFileSync(path("munge.key"), randomBytes(128), { mode: 0o600 });
const files = ["key", "log", "pid", "seed"].map((name) => `--${name}-file=${path(`munge.${name}`)}`);
start("munged", ["--foreground", "--num-threads=10", `--socket=${path("munge.socket")}`, ...files]);
await waitUntil("munged", async () => existsSync(path("munge.socket")));
start("slurmctld", ["-D"]);
start("slurmd", ["-D"]);
await waitUntil(
  "Slurm's node",
  async () => (await output("sinfo", ["--noheader", "--format=%t"])) === "idle",
);
await runArray(WARM_UP_ROUNDS * cpus);
console.log(JSON.stringify(await runArray(tasks)));
process.exit();
