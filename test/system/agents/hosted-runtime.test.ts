// What agents provide to an executor that hosts a runtime of its own, tested with the SDK's executor client.
// Guards: nothing.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { detectHierarchies, removeCgroups } from "../../../src/agents/runtimes/cgroups/cgroups.ts";
import { type Controller, parseCgroupMounts } from "../../../src/agents/runtimes/cgroups/mounts.ts";
import { cpuShares, cpuWeight } from "../../../src/agents/runtimes/cgroups/settings.ts";
import type { TaskInfo } from "../../../src/frameworks/sdk/index.ts";
import { packageVersion } from "../../../src/host/version.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { eventually, postJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { ManualScheduler, offeredAmount } from "../../support/manual-scheduler.ts";

const MB = 1024 * 1024;
const EXECUTOR_MB = 192;
const LABELS = {
  TEPUI_DELEGATE_CGROUP: "true",
  TEPUI_PIDS_LIMIT: " 20000 ",
  TEPUI_SHRINK_LIMITS: "True",
  // The delay shows whether the agent waits for the command.
  TEPUI_CLEANUP_COMMAND: 'sleep 0.3; ls "$TEPUI_PRIVATE_DIR" >> cleaned',
};

/** The executor's report of itself. */
interface Report {
  readonly pid: number;
  readonly version: string;
  readonly MESOS_SANDBOX: string;
  readonly MESOS_SLAVE_ID: string;
  readonly TEPUI_CGROUP: string;
  readonly TEPUI_PRIVATE_DIR: string;
}

const mounts = parseCgroupMounts(readFileSync("/proc/self/mountinfo", "utf8")).map(({ path }) => path);
const hierarchies = await detectHierarchies();
let cluster: TestCluster;
let scheduler: ManualScheduler;

beforeAll(async () => {
  cluster = await startTestCluster({ masters: 1, agents: 1, cpus: 4, mem: 4_096 });
  await cluster.ready();
  scheduler = new ManualScheduler(cluster, { name: "hosted runtime" });
  await scheduler.start();
});

afterAll(async () => {
  await scheduler.stop();
  await cluster.destroy();
});

const agent = () => assertDefined(cluster.agents[0], "the cluster has an agent");
const toLabels = (labels: Record<string, string>) => ({
  labels: Object.entries(labels).map(([key, value]) => ({ key, value })),
});
const scalar = (name: string, value: number) => ({ name, type: "SCALAR", scalar: { value } }) as const;

/** The task's id is `EXECUTOR.NAME`. */
async function launch(id: string, mem: number, info: Partial<TaskInfo> = {}): Promise<Report> {
  const [executorId = ""] = id.split(".");
  const offer = await scheduler.takeWhole(
    `an offer for ${id}`,
    (each) => offeredAmount(each, "mem") >= 2_048,
  );
  const executor = {
    executor_id: { value: executorId },
    command: {
      value: `exec ${process.execPath} ${join(import.meta.dirname, "hosting-executor.ts")}`,
      environment: { variables: [{ name: "FINISH_WHEN_DISCONNECTED", value: `${executorId}.offline` }] },
    },
    resources: [scalar("cpus", 0.1), scalar("mem", EXECUTOR_MB)],
    labels: toLabels(LABELS),
  };
  const resources = [scalar("cpus", 0.1), scalar("mem", mem)];
  const task = { name: id, task_id: { value: id }, agent_id: offer.agent_id, executor, resources, ...info };
  await scheduler.framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: [task] } }], 0);
  const report: Report = JSON.parse((await scheduler.until(id, "TASK_RUNNING")).message ?? "");
  writeFileSync(join(report.TEPUI_PRIVATE_DIR, "state"), "");
  return report;
}

/** Reads a file of the cgroup that limits the executor and its delegated cgroup. */
function limit({ TEPUI_CGROUP }: Report, controller: Controller, v1File: string, v2File = v1File): number {
  const found = hierarchies.find(({ controllers }) => controllers.includes(controller));
  const { mount, version } = assertDefined(found, "the controller exists");
  return Number(readFileSync(join(mount, dirname(TEPUI_CGROUP), version === 1 ? v1File : v2File), "utf8"));
}

const memoryMb = (report: Report) => limit(report, "memory", "memory.limit_in_bytes", "memory.max") / MB;
const cleaned = ({ MESOS_SANDBOX }: Report) => readFileSync(join(MESOS_SANDBOX, "cleaned"), "utf8");

function send({ MESOS_SLAVE_ID }: Report, executorId: string, text: string): Promise<void> {
  const ids = { agent_id: { value: MESOS_SLAVE_ID }, executor_id: { value: executorId } };
  return scheduler.framework.call({ type: "MESSAGE", message: { ...ids, data: Buffer.from(text) } });
}

function untilRemoved({ TEPUI_CGROUP, TEPUI_PRIVATE_DIR }: Report): Promise<boolean> {
  const paths = [TEPUI_PRIVATE_DIR, ...mounts.map((mount) => join(mount, dirname(TEPUI_CGROUP)))];
  return eventually("the cgroups and the private directory to be removed", () => !paths.some(existsSync));
}

test("SIGKILL of the executor kills its delegated cgroup, and the cleanup runs before its task fails", async () => {
  const report = await launch("killed.own", 32);
  expect(report.version).toBe(packageVersion());
  expect(limit(report, "pids", "pids.max")).toBe(20_000);
  // One process per hierarchy, outside the executor's session and its other cgroups.
  const exits = mounts.map((mount) => {
    const child = spawn("sleep", ["1000"]);
    onTestFinished(() => void child.kill());
    const delegated = join(mount, report.TEPUI_CGROUP);
    writeFileSync(join(delegated, "cgroup.procs"), `${child.pid}`);
    mkdirSync(join(delegated, "pods"));
    return once(child, "exit");
  });

  process.kill(report.pid, "SIGKILL");

  expect((await scheduler.until("killed.own", "TASK_FAILED")).reason).toBe("REASON_EXECUTOR_TERMINATED");
  expect(cleaned(report)).toBe("state\n");
  expect(await Promise.all(exits)).toEqual(mounts.map(() => [null, "SIGKILL"]));
  await untilRemoved(report);
  expect(cleaned(report)).toBe("state\n");
});

test("limits add up, and shrink once the memory is free, also across a restart of the agent", async () => {
  const report = await launch("sized.own", 16);
  await launch("sized.limited", 64, { limits: { mem: { value: 400 } } });
  await launch("sized.offline", 8);
  await eventually("the limit to grow", () => memoryMb(report) === EXECUTOR_MB + 16 + 400 + 8);
  const isHolding = new Promise((resolve) => scheduler.framework.on("message", resolve));
  await send(report, "sized", "hold");
  await isHolding;

  await scheduler.framework.call({
    type: "KILL",
    kill: { task_id: { value: "sized.limited" }, kill_policy: { grace_period: { nanoseconds: 7e9 } } },
  });
  expect((await scheduler.until("sized.limited", "TASK_KILLED")).message).toBe("grace 7000");
  const weights = [cpuShares(300), cpuWeight(300)];
  await eventually("the CPU weight to shrink", () =>
    weights.includes(limit(report, "cpu", "cpu.shares", "cpu.weight")),
  );

  await agent().stop("SIGKILL");
  agent().start();
  // The executor sent this update while the agent was down.
  await scheduler.until("sized.offline", "TASK_FINISHED");
  expect(memoryMb(report)).toBe(EXECUTOR_MB + 16 + 400 + 8);
  await send(report, "sized", "release");
  await eventually("the limit to shrink", () => memoryMb(report) === EXECUTOR_MB + 16);
  expect(new Set(scheduler.states("sized.own"))).toEqual(new Set(["TASK_RUNNING"]));
});

test("the cleanup runs for an executor that ended while the agent was down, and after a reboot", async () => {
  const [down, rebooted] = [await launch("down.own", 16), await launch("rebooted.own", 16)];
  await agent().stop("SIGKILL");
  for (const { pid } of [down, rebooted]) process.kill(pid, "SIGKILL");
  // A reboot changes the boot id and removes the cgroups.
  const record = join(rebooted.TEPUI_PRIVATE_DIR.replace("-executors/", "/process/"), "launch.json");
  const launched = JSON.parse(readFileSync(record, "utf8"));
  writeFileSync(record, JSON.stringify({ ...launched, bootId: "another" }));
  await eventually("the cgroups to be removed", () =>
    removeCgroups(launched.cgroups).then(
      () => true,
      () => false,
    ),
  );
  agent().start();

  for (const [id, report] of [
    ["down.own", down],
    ["rebooted.own", rebooted],
  ] as const) {
    await scheduler.until(id, "TASK_FAILED");
    expect(cleaned(report)).toBe("state\n");
    await untilRemoved(report);
  }
});

test("a drain announces a handover, and then kills the task with its grace period", async () => {
  await cluster.ready();
  const { MESOS_SLAVE_ID } = await launch("drained.own", 16, {
    labels: toLabels({ TEPUI_HANDOVER_SECONDS: "0.3" }),
    kill_policy: { grace_period: { nanoseconds: 3_000_000_000n } },
  });
  const call = { type: "DRAIN_AGENT", drain_agent: { agent_id: { value: MESOS_SLAVE_ID } } };
  await postJson(`http://${cluster.apis[0]}/api/v1`, call);

  expect((await scheduler.until("drained.own", "TASK_KILLED")).message).toBe("grace 3000");
  expect(scheduler.statuses.get("drained.own")?.map(({ state, reason }) => [state, reason])).toEqual([
    ["TASK_RUNNING", undefined],
    ["TASK_RUNNING", "REASON_AGENT_DRAINING"],
    ["TASK_KILLED", "REASON_AGENT_DRAINING"],
  ]);
});
