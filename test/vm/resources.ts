// Checks CPU shares, limits and pods on cgroup v2, by what the kernel does under load.
import assert from "node:assert/strict";
import { dirname } from "node:path";
import {
  cgroupOf,
  deployApp,
  IMAGE,
  inContainer,
  request,
  SERVICES,
  sleeperPid,
  unitProperty,
  waitFor,
} from "./cluster.ts";
import { WORKER_SLEEPER } from "./first-boot.ts";
import type { Guest } from "./guest.ts";

const MB = 1024 * 1024;
const LOAD_SECONDS = 20;
const SLEEPERS = { process: 100_001, container: 100_002, pod: 100_003, sidecar: 100_004, capped: 100_005 };
const RUNTIMES = [
  { id: "hungry-process", sleeper: 100_006, definition: {} },
  { id: "hungry-container", sleeper: 100_007, definition: inContainer },
];

const spinAfter = (sleeper: number) => `sleep ${sleeper}; while :; do :; done`;

export async function deployWorkloads(guest: Guest): Promise<void> {
  await deployApp(guest, "process", { cpus: 0.05, cmd: spinAfter(SLEEPERS.process) });
  await deployApp(guest, "container", { cpus: 1, cmd: spinAfter(SLEEPERS.container), ...inContainer });
  const capped = { cmd: spinAfter(SLEEPERS.capped), resourceLimits: { cpus: 0.1 } };
  await deployApp(guest, "capped", { ...capped, ...inContainer });
  for (const { id, sleeper, definition } of RUNTIMES) {
    const cmd = `sleep ${sleeper}; exec dd if=/dev/zero of=/dev/null bs=200M count=1`;
    await deployApp(guest, id, { cmd, backoffSeconds: 3600, ...definition });
  }
  const member = (name: "pod" | "sidecar") => ({
    name,
    resources: { cpus: 0.1, mem: 64 },
    image: { kind: "DOCKER", id: IMAGE },
    exec: { command: { shell: spinAfter(SLEEPERS[name]) } },
  });
  await request(guest, "POST", `${SERVICES}/v2/pods`, {
    id: "pod",
    containers: [member("pod"), member("sidecar")],
    executorResources: { cpus: 0.1, mem: 32 },
  });
  for (const sleeper of [...Object.values(SLEEPERS), ...RUNTIMES.map((each) => each.sleeper)])
    await sleeperPid(guest, sleeper);
}

async function taskCgroup(guest: Guest, sleeper: number): Promise<string> {
  return cgroupOf(guest, await sleeperPid(guest, sleeper));
}

export async function checkHierarchy(guest: Guest): Promise<string> {
  const process = await taskCgroup(guest, SLEEPERS.process);
  const container = await taskCgroup(guest, SLEEPERS.container);
  const pod = dirname(await taskCgroup(guest, SLEEPERS.pod));
  assert.equal(dirname(await taskCgroup(guest, SLEEPERS.sidecar)), pod);
  assert.deepEqual([dirname(container), dirname(pod)], [dirname(process), dirname(process)]);
  const unit = process.split("/").findLast((name) => /\.(service|scope)$/.test(name)) ?? "";
  assert.equal(await unitProperty(guest, unit, "Delegate"), "yes");
  assert.equal(Number(await guest.run(`cat ${pod}/memory.max`)), (64 + 64 + 32) * MB);
  return dirname(process);
}

export async function checkOomOrder(guest: Guest): Promise<string> {
  const adjustment = async (pid: string) => Number(await guest.run(`cat /proc/${pid}/oom_score_adj`));
  const agent = await adjustment(await unitProperty(guest, "tepui-agent", "MainPID"));
  assert.ok(agent < 0, `the agent's oom_score_adj is ${agent}`);
  for (const unit of ["tepui-master", "tepui-services"])
    assert.equal(await adjustment(await unitProperty(guest, unit, "MainPID")), agent, unit);
  for (const sleeper of Object.values(SLEEPERS))
    assert.ok((await adjustment(await sleeperPid(guest, sleeper))) >= 0, `sleep ${sleeper}`);
  return `the agent's oom_score_adj is ${agent}`;
}

/** Lets the tasks compete for one CPU, and returns the CPUs that each used. The tasks are stopped afterwards. */
async function cpusUsed(guest: Guest, sleepers: readonly number[]): Promise<number[]> {
  const cgroups: string[] = [];
  for (const sleeper of sleepers) cgroups.push(await taskCgroup(guest, sleeper));
  const output = await guest.run(`
    sample() { cut -d' ' -f1 /proc/uptime; for dir in ${cgroups.join(" ")}; do sed -n 's/^usage_usec //p' $dir/cpu.stat; done; }
    pids() { for dir in ${cgroups.join(" ")}; do cat $dir/cgroup.procs; done; }
    for pid in $(pids); do taskset --pid 1 $pid > /dev/null; done
    pkill --exact --full 'sleep (${sleepers.join("|")})'
    sleep 5; sample; sleep ${LOAD_SECONDS}; sample
    kill -STOP $(pids)`);
  const numbers = output.split("\n").map(Number);
  const [seconds = 0, ...micros] = numbers.slice(numbers.length / 2).map((n, i) => n - (numbers[i] ?? 0));
  return micros.map((used) => used / 1e6 / seconds);
}

export async function checkShares(guest: Guest): Promise<string> {
  const sleepers = [SLEEPERS.process, SLEEPERS.pod, SLEEPERS.container];
  const [process = 0, pod = 0, container = 0] = await cpusUsed(guest, sleepers);
  const measured = `cpus 0.05 : 0.3 : 1 used ${(process / container).toFixed(3)} : ${(pod / container).toFixed(3)} : 1`;
  assert.ok(Math.abs(process / container / 0.05 - 1) < 0.2, measured);
  assert.ok(Math.abs(pod / container / 0.3 - 1) < 0.2, measured);
  return measured;
}

export async function checkCpuLimit(guest: Guest): Promise<string> {
  const [used = 0] = await cpusUsed(guest, [SLEEPERS.capped]);
  const measured = `a limit of 0.1 used ${used.toFixed(3)} CPUs`;
  assert.ok(used > 0.05 && used < 0.12, measured);
  return measured;
}

export async function checkMemoryLimits(guest: Guest): Promise<void> {
  for (const { id, sleeper } of RUNTIMES) {
    await guest.run(`kill ${await sleeperPid(guest, sleeper)}`);
    const failure = await waitFor(`${id} to fail`, async () => {
      const { app } = await request(guest, "GET", `${SERVICES}/v2/apps/${id}?embed=app.lastTaskFailure`);
      return app.lastTaskFailure;
    });
    assert.match(failure.message, /memory/i);
  }
}

/** Deletes the workloads. Their cgroups must disappear. */
export async function checkCleanup(guest: Guest): Promise<void> {
  const parent = dirname(await taskCgroup(guest, WORKER_SLEEPER));
  for (const id of ["process", "container", "capped", ...RUNTIMES.map((each) => each.id)])
    await request(guest, "DELETE", `${SERVICES}/v2/apps/${id}?force=true`);
  await request(guest, "DELETE", `${SERVICES}/v2/pods/pod?force=true`);
  const count = `find ${parent} -mindepth 1 -maxdepth 1 -type d | wc -l`;
  await waitFor("only the two services' cgroups to remain", async () => (await guest.run(count)) === "2");
}
