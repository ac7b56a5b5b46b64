// Holds leave a guarantee to a framework that states no demand, and so cannot pass them.
import { describe, expect, it } from "vitest";
import { Team } from "../../../../simulations/actors/team.ts";
import { simulate } from "../../../../src/testkit/index.ts";
import { Lab } from "./lab.ts";

const group = (name: string, cpus: number) => ({ name, cpus, priority: 0, minHealthy: 0, termMs: 0 });

describe("a guarantee of a framework that states no demand", () => {
  it.each([
    { cpus: 4, guarantee: 6, batch: { cpus: 1, count: 6 }, waiting: [1], preemption: false },
    { cpus: 4, guarantee: 6, batch: { cpus: 1, count: 6 }, waiting: [1], preemption: true },
    { cpus: 4, guarantee: 6, batch: { cpus: 1, count: 6 }, waiting: [3, 3], preemption: false },
    // Either hold alone leaves enough.
    { cpus: 5, guarantee: 4, batch: { cpus: 3, count: 3 }, waiting: [3, 3], preemption: false },
  ])("is available at once beside holds: %j", async ({ cpus, guarantee, batch, waiting, preemption }) => {
    const options = { agents: [{ count: 3, cpus }], roles: { web: { guarantees: { cpus: guarantee } } } };
    await simulate({ ...options, preemption, seed: 1, shrinkFor: 0 }, async (cluster) => {
      const start = async (role: string, cpus: number, count: number) => {
        const tasks = group(role, cpus);
        const team = new Team(role, [tasks], role === "web");
        team.start(cluster.connection());
        team.scale(tasks, count);
        await cluster.run(5_000);
        return { team, tasks };
      };
      const web = await start("web", 1, 0);
      await start("batch", batch.cpus, batch.count);
      for (const [index, size] of waiting.entries()) await start(`waiting-${index}`, size, 1);
      expect((await cluster.events()).join()).toContain("HoldPlaced");

      web.team.scale(web.tasks, guarantee);
      // If another framework holds an offer of the memory just then, the launch takes the next allocation cycle.
      await cluster.run(1_600);
      expect(web.team.running(web.tasks)).toBe(guarantee);
    });
  });
});

it("starts a large task beside a stream and an unused guarantee", async () => {
  const lab = new Lab({ cpus: [4, 4], roles: { c: { guarantees: { cpus: 3 } } } });
  await lab.stream("b");
  await lab.job("large", 5, { cpus: 3 });
  await lab.run(30);
  expect(lab.starts("large")[0]).toBeLessThan(25);
});

it("holds an agent's free CPU if the guarantee fits elsewhere", async () => {
  const lab = new Lab({ cpus: [4, 2], roles: { c: { guarantees: { cpus: 2 } } } });
  await lab.job("running", 60, { role: "b", cpus: 3 });
  await lab.job("large", 5, { cpus: 4 });
  await lab.run(5);
  expect([...lab.cluster.state.preemption.holds.values()]).toMatchObject([
    { name: "large", awaitsQuota: false },
  ]);
});

it.each([
  ["is too large", { cpus: 4_000 }, { cpus: 3 }],
  ["suits no agent", { cpus: 1, constraints: [["rack", "IS", "r9"]] }, { instances: 3, gang: true }],
])("lends a guarantee to a holder if the role's waiting service %s", async (_, app, run) => {
  const lab = new Lab({ cpus: [4], preemption: true, roles: { c: { guarantees: { cpus: 2 } } } });
  await lab.service("/c/web", { role: "c", ...app });
  await lab.stream("a");
  await lab.job("report", 5, run);
  await lab.run(70);
  expect(lab.starts("report")).not.toEqual([]);
});

it("keeps a role's guarantee from the work of its parent", async () => {
  const roles = { a: { guarantees: { cpus: 3 } }, "a/front": { guarantees: { cpus: 2 } } };
  const lab = new Lab({ cpus: [4], roles });
  await lab.job("other", 60, { role: "b" });
  await lab.job("parent", 60, { instances: 3 });
  await lab.run(40);
  expect(lab.starts("parent")).toHaveLength(1);
  await lab.job("child", 5, { role: "a/front", cpus: 2 });
  await lab.run(2);
  expect(lab.starts("child")).toHaveLength(1);
});
