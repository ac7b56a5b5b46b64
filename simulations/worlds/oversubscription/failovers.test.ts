// Two teams run revocable arrays without retries beside a service whose memory spikes, while daemons fail.
import { expect, test } from "vitest";
import { type StartingTask, simulate } from "../../../src/testkit/index.ts";

const TEAMS = ["lab", "shop"];
const TASKS = 6;
const faults = ["leader dies", "services process dies", "agent restarts", "connection reset"] as const;
const seeds = (process.env.TEPUI_SEED ?? "1").split(",");

test.each(seeds)(
  "evicted tasks finish within their limits, and the service keeps running: seed %s",
  async (seed) => {
    let serviceMb = 100;
    const started: StartingTask[] = [];
    const tasks = (task: StartingTask) => {
      started.push(task);
      return task.job === undefined
        ? { usage: () => ({ mem: serviceMb }) }
        : { runsFor: "90s", usage: { cpus: 1, mem: 200 } };
    };
    const agents = [{ count: 2, cpus: 4, mem: 1_000, oversubscription: 50 }];
    await simulate(
      { seed, agents, tasks, namespaces: { lab: {}, shop: {} }, quiet: true, shrinkFor: 0 },
      async (cluster) => {
        await cluster.apply({ id: "/web", cmd: "serve", cpus: 4, mem: 1_000, instances: 2 });
        for (const team of TEAMS) {
          const run = { docker: { image: "batch" }, cpus: 1, mem: 200, instances: TASKS, revocable: true };
          await cluster.apply({ id: `${team}.array`, run });
          await cluster.startJob(`${team}/array`);
          cluster.always(() => cluster.containers().filter(({ task }) => task.startsWith(team)).length <= 2);
        }
        await cluster.until(() => cluster.containers().length === 6);
        await cluster.run("30s", { faults });
        // The agents evict at the first size. The second exhausts the machine before they can.
        for (serviceMb of [570, 950]) await cluster.run("20s", { faults });
        serviceMb = 100;
        await cluster.run("2m", { faults });
        await cluster.until(() => TEAMS.every((team) => cluster.job(`${team}/array`).active === 0), {
          within: "20m",
        });
        for (const team of TEAMS)
          expect(cluster.job(`${team}/array`)).toMatchObject({ succeeded: 1, failed: 0 });
        expect(started.filter(({ job }) => job === undefined)).toHaveLength(2);
        expect(started.filter(({ job }) => job !== undefined).length).toBeGreaterThan(TEAMS.length * TASKS);
      },
    );
  },
  120_000,
);
