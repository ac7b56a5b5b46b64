// A service keeps its resources and its quota while a job array with one-hour tasks waits for them.
import { describe, expect, test } from "vitest";
import { RESTART_HOLD_MS } from "../../../../src/state/scheduling/restarts/limits.ts";
import { failOver } from "../support/fail-over.ts";
import { Lab } from "./lab.ts";

const HOUR = 3_600;
const DB = { cpus: 1, upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
const SLOW = { ...DB, backoffSeconds: 30 };
const FULL = {
  agent: { cpus: [4] },
  quota: { cpus: [4, 4], roles: { a: { limits: { cpus: 4 } } } },
};

async function crowded(options: ConstructorParameters<typeof Lab>[0], app: object = DB): Promise<Lab> {
  const lab = new Lab({ preemption: true, ...options });
  await lab.service("/a/db", app);
  await lab.job("array", HOUR, { cpus: 1, instances: 50 });
  await lab.run(100);
  return lab;
}

function tasksOf({ cluster }: Lab, prefix: string) {
  const all = [...cluster.state.frameworks.values()].flatMap(({ tasks }) => [...tasks.values()]);
  return all.filter(({ id, holdsResources }) => holdsResources && id.startsWith(prefix));
}

function crash(lab: Lab): void {
  for (const { id: taskId, frameworkId, agentId } of tasksOf(lab, "a_db")) {
    const state = "TASK_FAILED";
    const wire = { task_id: { value: taskId }, agent_id: { value: agentId }, state };
    const status = { state, uuid: null, at: lab.cluster.clock.wallMs(), wire } as const;
    lab.cluster.submit({ kind: "update-status", agentId, frameworkId, taskId, status, latestState: state });
  }
}

function agentOfDb(lab: Lab) {
  return lab.agents.find(({ id }) => id === tasksOf(lab, "a_db")[0]?.agentId);
}

function expectRestarted(lab: Lab): void {
  expect([lab.starts("/a/db").length, tasksOf(lab, "a_db").length, lab.victims]).toEqual([2, 1, []]);
  expect(lab.cluster.state.preemption.restartHolds.size).toBe(0);
}

describe.each(Object.entries(FULL))("when the array fills the %s", (_, options) => {
  test("a crashed instance starts again after its backoff", async () => {
    const lab = await crowded(options, SLOW);
    crash(lab);
    await lab.run(33);
    expectRestarted(lab);
    expect(lab.starts("array")).toHaveLength(3);
  });

  test("a stop-first update starts at once", async () => {
    const lab = await crowded(options);
    await lab.service("/a/db", { ...DB, cmd: "next" });
    await lab.run(2);
    expectRestarted(lab);
  });

  test("an update keeps the free resources that it needs to grow", async () => {
    const lab = await crowded(options, { ...DB, cpus: 1.5 });
    await lab.service("/a/db", { ...DB, cpus: 2 });
    await lab.run(2);
    expectRestarted(lab);
  });

  test("the hold outlasts the services process and the leader", async () => {
    const lab = await crowded(options);
    lab.services.crash(2 * RESTART_HOLD_MS);
    crash(lab);
    await lab.run(10);
    failOver(lab.cluster);
    await lab.run((2 * RESTART_HOLD_MS) / 1_000);
    expectRestarted(lab);
  });

  test.each([20, 600])("an instance returns to its agent after a reboot of %i s", async (seconds) => {
    const lab = await crowded(options, { ...DB, constraints: [["hostname", "IS", "a0"]] });
    agentOfDb(lab)?.leave(seconds * 1_000, true);
    await lab.run(seconds + 5);
    expectRestarted(lab);
  });

  test("another service of the role does not get the resources", async () => {
    const lab = await crowded(options, SLOW);
    await lab.service("/a/other", { cpus: 1 });
    crash(lab);
    await lab.run(33);
    expectRestarted(lab);
    expect(lab.starts("/a/other")).toEqual([]);
  });

  test.each([false, true])(
    "a scale-down frees the resources at once (in a backoff: %s)",
    async (hasCrashed) => {
      const lab = await crowded(options, SLOW);
      if (hasCrashed) crash(lab);
      await lab.run(5);
      await lab.service("/a/db", { ...SLOW, instances: 0 });
      await lab.run(hasCrashed ? 1.5 : 0);
      expect(lab.starts("array")).toHaveLength(4);
    },
  );

  test("a crash loop keeps the resources for five minutes", async () => {
    const lab = await crowded(options, { ...DB, backoffSeconds: 10, backoffFactor: 1 });
    const start = lab.cluster.now / 1_000;
    for (let round = 0; round < 25; round++) {
      crash(lab);
      await lab.run(15);
    }
    const keptSeconds = (lab.starts("array")[3] ?? Infinity) - start;
    expect(keptSeconds).toBeGreaterThanOrEqual(300);
    expect(keptSeconds).toBeLessThan(335);
  });
});

test("an instance takes its quota to another agent when its own is gone", async () => {
  const lab = await crowded(FULL.quota, SLOW);
  const tasks = tasksOf(lab, "a_db");
  crash(lab);
  for (const { agentId } of tasks) lab.cluster.submit({ kind: "mark-agent-gone", agentId });
  await lab.run(33);
  expectRestarted(lab);
  expect(tasksOf(lab, "")).toHaveLength(4);
});

test.each([{}, { a: { limits: { cpus: 5 } } }])(
  "a stop-first update keeps the room on its new agent while the instance stops (quotas: %j)",
  async (roles) => {
    const lab = new Lab({ preemption: true, cpus: [4, 4], roles });
    await lab.service("/a/db", { ...DB, constraints: [["hostname", "IS", "a0"]] }, 4);
    await lab.run(100);
    await lab.service("/a/db", { ...DB, cpus: 2, constraints: [["hostname", "IS", "a1"]] });
    await lab.job("array", HOUR, { cpus: 1, instances: 50 });
    await lab.run(25);
    expectRestarted(lab);
    expect(tasksOf(lab, "array")).toHaveLength("a" in roles ? 3 : 6);
  },
);

test("a service for every agent keeps its place", async () => {
  const lab = await crowded(FULL.agent, { ...SLOW, labels: { TEPUI_EVERY_AGENT: "true" } });
  crash(lab);
  await lab.run(33);
  expectRestarted(lab);
});
