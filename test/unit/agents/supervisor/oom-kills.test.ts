// A task survives the OOM kill of one of its processes, as on cgroup v1.
import { expect, test, vi } from "vitest";
import {
  MEMORY_GUARD_INTERVAL_MS,
  OOM_REPORT_INTERVAL_MS,
  OOM_WATCH_INTERVAL_MS,
} from "../../../../src/agents/limits.ts";
import { OOM_KILLS_LABEL } from "../../../../src/kernel/declarations/oom-kills.ts";
import { executorInfo, FRAMEWORK, Rig, runCommand, runInExecutor } from "../rig/rig.ts";

const REPORTED_MS = 3 * OOM_WATCH_INTERVAL_MS;

async function afterOomKill(script: string, ms: number): Promise<Rig> {
  const rig = new Rig();
  rig.machine.oomKills = 1;
  await rig.startAgent();
  await rig.run(runCommand("t", script));
  await rig.clock.advance(ms);
  return rig;
}

function reportedCounts(rig: Rig) {
  const labels = rig.master.statuses("t").flatMap((status) => status.labels?.labels ?? []);
  return labels.filter(({ key }) => key === OOM_KILLS_LABEL).map(({ value }) => value);
}

test("reports the first kill soon, later ones together, and none again after a restart", async () => {
  const rig = await afterOomKill("run", REPORTED_MS);
  rig.machine.oomKills = 2;
  await rig.clock.advance(REPORTED_MS);
  expect(reportedCounts(rig)).toEqual(["1"]);
  rig.machine.oomKills = 3;
  await rig.clock.advance(OOM_REPORT_INTERVAL_MS);
  rig.kill();
  await rig.startAgent();
  await rig.clock.advance(REPORTED_MS);
  expect(reportedCounts(rig)).toEqual(["1", "3"]);
  expect(rig.master.states("t").at(-1)).toBe("TASK_RUNNING");
  expect(rig.machine.signals).toEqual([]);
});

test.each([
  ["before the report", "run", 0],
  ["that needs SIGKILL", "stubborn", REPORTED_MS],
])("a requested stop %s is no failure", async (_, script, ms) => {
  const rig = await afterOomKill(script, ms);
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t" });
  await rig.clock.advance(10_000);
  expect(rig.master.states("t").at(-1)).toBe("TASK_KILLED");
});

test("a command that exits by itself fails for its memory, even with status 0", async () => {
  const rig = await afterOomKill(`exit:0:${REPORTED_MS}`, 2 * REPORTED_MS);
  expect(rig.master.statuses("t").at(-1)).toMatchObject({
    state: "TASK_FAILED",
    reason: "REASON_CONTAINER_LIMITATION_MEMORY",
  });
});

test("a restarted agent ranks the running containers and enforces the reserve, also after a failure", async () => {
  const rig = await afterOomKill("run", 0);
  const guard = { rank: vi.fn().mockRejectedValueOnce(new Error("EIO")), enforceReserve: vi.fn() };
  rig.kill();
  rig.machine.memoryGuard = guard;
  await rig.startAgent();
  await rig.clock.advance(2 * MEMORY_GUARD_INTERVAL_MS);
  const running = rig.machine.launched.map(
    ({ id, limits }) => [id, { ...limits, softMemoryBytes: limits.memoryBytes }] as const,
  );
  expect(running).toHaveLength(1);
  expect(guard.rank).toHaveBeenLastCalledWith(new Map(running));
  expect(guard.enforceReserve).toHaveBeenCalled();
});

test("the tasks in a delegated cgroup are ranked by their own requests", async () => {
  const rig = new Rig();
  const rank = vi.fn();
  rig.machine.memoryGuard = { rank, enforceReserve: vi.fn() };
  await rig.startAgent();
  const labeled = (key: string, value: string) => ({ labels: { labels: [{ key, value }] } });
  const frame = runInExecutor("t", executorInfo("e", labeled("TEPUI_DELEGATE_CGROUP", "true")));
  const resources = [{ name: "mem", type: "SCALAR", scalar: { value: 48 } }] as const;
  await rig.run({ ...frame, task: { ...frame.task, resources, ...labeled("TEPUI_TASK_CGROUP", "pod1") } });
  await rig.clock.advance(MEMORY_GUARD_INTERVAL_MS);
  const ranked = rank.mock.lastCall?.[0].get(rig.machine.launched[0]?.id);
  expect(ranked.tasks.get("pod1")).toMatchObject({ memoryBytes: 48 * 1024 * 1024 });
});
