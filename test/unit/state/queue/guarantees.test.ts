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
      await cluster.run(1_000);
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
