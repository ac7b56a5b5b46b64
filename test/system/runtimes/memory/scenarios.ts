// What happens when memory or CPU time runs out. The system tests run these on the host's cgroups, and test/vm on cgroup v2.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { RuntimeName } from "../../../../src/agents/runtime.ts";
import { readText } from "../../../../src/agents/runtimes/cgroups/cgroups.ts";
import { memoryValue, unreclaimableBytes } from "../../../../src/agents/runtimes/cgroups/memory.ts";
import { namespaceDir } from "../../../../src/agents/runtimes/cgroups/namespace-cgroups.ts";
import { enforceReserve } from "../../../../src/agents/runtimes/cgroups/system-reserve.ts";
import { createUsageMeters } from "../../../../src/agents/runtimes/cgroups/usage-meter.ts";
import { eventually } from "../support.ts";
import { hold, type Machine, MB, PAUSE, type Task } from "./machine.ts";

type Scenarios = Readonly<Record<string, (machine: Machine) => Promise<void>>>;

const IDLE = "echo ready; exec sleep 9999";
const BUSY = `echo ready; ${PAUSE}; while :; do :; done`;
const readProc = (pid: number | string, file: string) => readFileSync(`/proc/${pid}/${file}`, "latin1");

/** The first task's part of the CPU time while the tasks compete for one CPU. */
async function cpuShareOfFirst({ resume }: Machine, tasks: readonly Task[]): Promise<number> {
  const cpu = /Cpus_allowed_list:\s+(\d+)/.exec(readProc("self", "status"))?.[1] ?? "";
  const seconds = ({ pid }: Task) => Number.parseInt(readProc(pid, "schedstat"), 10) / 1e9;
  for (const task of tasks.toReversed()) {
    execFileSync("taskset", ["--cpu-list", "--pid", cpu, `${task.pid}`]);
    const before = seconds(task);
    resume(task);
    await eventually(() => seconds(task) > before + 0.02);
  }
  const before = tasks.map(seconds);
  const used = () => tasks.map((task, index) => seconds(task) - (before[index] ?? 0));
  const total = () => used().reduce((sum, each) => sum + each);
  await eventually(() => total() > 0.4);
  return (used()[0] ?? 0) / total();
}

const FOR_EACH_RUNTIME: Scenarios = {
  async "a task that outgrows its request at once dies before a larger service"({ run, causesOf }) {
    const service = await run(hold(160), { requestMb: 180, namespace: "shop" });
    const batch = await run(hold(160), { requestMb: 32, namespace: "lab" }, 0);
    assert.deepEqual(await causesOf(service, batch), [false, "machine"]);
  },

  async "a small task above its request dies when a service grows to fill their namespace"(machine) {
    const { run, round, resume, causesOf, policy } = machine;
    policy.burstBytes = 4 * MB;
    const service = await run(`${PAUSE}; ${hold(192)}`, { requestMb: 200, namespace: "shop" }, 0);
    const batch = await run(`${hold(12)} & ${hold(12)}`, { requestMb: 8, namespace: "shop" }, 2);
    await round();
    resume(service);
    assert.deepEqual(await causesOf(service, batch), [false, "namespace"]);
  },

  async "a task at its own limit is reported as such"({ run, causesOf }) {
    const task = await run(hold(64), { requestMb: 16, memoryBytes: 32 * MB, namespace: "shop" }, 0);
    assert.deepEqual(await causesOf(task), [true]);
  },

  async "a revocable task within its request dies before a task above its own"({ run, round, causesOf }) {
    const revocable = await run(hold(70), { requestMb: 80, revocable: true, namespace: "lab" });
    const above = await run(hold(100), { requestMb: 16 });
    await round();
    const service = await run(hold(100), { requestMb: 120 }, 0);
    assert.deepEqual(await causesOf(service, above, revocable), [false, false, "machine"]);
  },

  async "revocable tasks share their namespace's limits, and give way within them"(machine) {
    const { run, round, causesOf, policy, cgroups } = machine;
    policy.burstBytes = 64 * MB;
    const revocable = await run(hold(56), { requestMb: 8, revocable: true, namespace: "lab" });
    const regular = await run(hold(56), { requestMb: 8, namespace: "lab" });
    const [usage, ...others] = cgroups.namespaces.usage();
    assert.ok(
      usage?.name === "lab" && usage.memoryBytes > 100 * MB && others.length === 0,
      JSON.stringify(usage),
    );
    const processes = Number(readText(join(namespaceDir(cgroups.pids?.parent ?? "", "lab"), "pids.max")));
    assert.ok(processes > 0 && processes < policy.processes, `pids.max is ${processes}`);
    await round();
    assert.deepEqual(await causesOf(regular, revocable), [false, "namespace"]);
  },

  async "a service keeps its CPU beside revocable tasks, even if their namespace has an idle service"(
    machine,
  ) {
    const { run, round, runtime } = machine;
    const large = { requestMb: 16, cpuMillis: 8_000 };
    await run(IDLE, { ...large, namespace: "lab" });
    const service = await run(BUSY, { requestMb: 16, namespace: "shop" });
    const inNamespace = await run(BUSY, { ...large, revocable: true, namespace: "lab" });
    const outside = await run(BUSY, { ...large, revocable: true });
    await round();
    await runtime.resize?.(inNamespace.id, inNamespace.pid, inNamespace.limits);
    const share = await cpuShareOfFirst(machine, [service, inNamespace, outside]);
    assert.ok(share > 0.85, `the service has ${share} of the CPU time`);
  },

  async "usage includes shared memory"({ run, runtime }) {
    const fill = "f=$(mktemp /dev/shm/XXXXXX); exec 3>$f; rm $f; dd if=/dev/zero bs=1M count=40 >&3";
    const { id, pid } = await run(`${fill}; ${IDLE}`, { requestMb: 64 });
    const { mem_working_set_bytes = 0, mem_rss_bytes = Number.NaN } =
      (await runtime.statistics?.(id, pid)) ?? {};
    const { memBytes = 0 } = (await createUsageMeters()(id, pid)()) ?? {};
    for (const bytes of [mem_working_set_bytes, memBytes])
      assert.ok(bytes >= 40 * MB && bytes < 60 * MB, `${bytes} bytes`);
    assert.ok(mem_rss_bytes < 10 * MB);
  },
};

const FOR_ONE_RUNTIME: Scenarios = {
  async "the reserve waits for running tasks, leaves agents what they offer, and then holds"(machine) {
    const { run, runtime, causesOf, subtree } = machine;
    const { version, parent } = subtree;
    // One level down, so that no other agent of this host is affected: two namespaces stand in for two agents.
    const enforce = (agent: string, offeredMb: number) =>
      enforceReserve({ version, parent: namespaceDir(parent, agent) }, offeredMb * MB, 96 * MB);
    const limitMb = () => (memoryValue(version, parent, "limit") ?? 0) / MB;
    const large = await run(hold(128), { requestMb: 8, namespace: "a" });
    await enforce("a", 64);
    assert.deepEqual([limitMb(), runtime.oomKills?.(large.id)], [256, 0]);
    await runtime.remove(large.id);
    await enforce("a", 64);
    assert.equal(limitMb(), 96);
    await run(IDLE, { requestMb: 8, memoryBytes: 8 * MB, namespace: "b" });
    await enforce("b", 128);
    await enforce("a", 64);
    assert.equal(limitMb(), 128);
    assert.deepEqual(await causesOf(await run(hold(160), { requestMb: 8 })), ["machine"]);
  },

  async "a task whose page cache has filled its limit is not blamed when the machine runs out"({
    run,
    round,
    causesOf,
  }) {
    const fill = "f=$(mktemp /var/tmp/XXXXXX); truncate -s 128M $f; cat $f >/dev/null; rm $f";
    const batch = await run(`${fill}; ${hold(70)}`, { requestMb: 8, memoryBytes: 96 * MB });
    await round();
    // The kernel logs at most 10 OOM kills in 5 s.
    await sleep(5_000);
    const service = await run(hold(200), { requestMb: 220 }, 0);
    assert.deepEqual(await causesOf(service, batch), [false, "machine"]);
  },

  async "a task in an executor's delegated cgroup is ranked by its own request"(machine) {
    const { run, runtime, resume, subtree } = machine;
    const executor = await run(`(${PAUSE}; ${hold(32)}) & echo $! >child; echo ready; wait`, {
      requestMb: 128,
      delegates: true,
    });
    const dir = join(subtree.parent, executor.id);
    const child = readText(join(executor.sandbox, "child")).trim();
    const pod = join(dir, "delegated");
    writeFileSync(join(pod, "cgroup.procs"), child);
    // The kubelet's score for a small burstable pod.
    writeFileSync(`/proc/${child}/oom_score_adj`, "999");
    const scoreWith = async (requestMb: number) => {
      const limits = { cpuMillis: 0, cpuHard: false, memoryBytes: 0, softMemoryBytes: requestMb * MB };
      const tasks = new Map([["delegated", limits]]);
      await runtime.memoryGuard?.rank(new Map([[executor.id, { ...executor.limits, tasks }]]));
      return Number(readProc(child, "oom_score_adj"));
    };
    resume(executor);
    await eventually(() => unreclaimableBytes(subtree.version, pod) > 30 * MB);
    const [within, above] = [await scoreWith(64), await scoreWith(8)];
    const own = Number(readProc(executor.pid, "oom_score_adj"));
    assert.ok(own < within && within < above, `the scores are ${[own, within, above]}`);
  },
};

export const SCENARIOS: Readonly<Record<RuntimeName, Scenarios>> = {
  process: { ...FOR_EACH_RUNTIME, ...FOR_ONE_RUNTIME },
  containerd: FOR_EACH_RUNTIME,
};
