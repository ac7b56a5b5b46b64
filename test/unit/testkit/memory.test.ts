// Simulated machines enforce the memory limits of containers, pods, namespaces and agents.
import { expect, test } from "vitest";
import { type SimulationOptions, simulate, type TaskUsage } from "../../../src/testkit/index.ts";

const APP = {
  id: "/shop/web",
  container: { docker: { image: "web" } },
  networks: [{ name: "cluster" }],
  cpus: 0.1,
  mem: 64,
};
const BURSTING = { ...APP, instances: 2, resourceLimits: { mem: 1_000 } };
const POD = {
  legacySharedCgroups: true,
  id: "/shop/web",
  containers: ["a", "b"].map((name) => ({
    name,
    resources: { cpus: 0.1, mem: 64 },
    exec: { command: { shell: name } },
  })),
};
const OPTIONS = { seed: 1, masters: 1, agents: 1, shrinkFor: 0, quiet: true };

test.each<[string, object, SimulationOptions, number, RegExp]>([
  ["request", APP, {}, 64, /more than its 64 MB/],
  ["limit", BURSTING, {}, 1_000, /more than its 1000 MB/],
  ["pod", POD, {}, 80, /Memory limit exceeded/],
  [
    "namespace's burst",
    BURSTING,
    { namespaces: { shop: { policy: { max: { burst: 200 } } } } },
    164,
    /burst/,
  ],
  [
    "agent",
    { ...BURSTING, resourceLimits: { mem: "unlimited" } },
    { agents: [{ mem: 600 }] },
    300,
    /machine ran out/,
  ],
  ["agent, below its own limit", BURSTING, { agents: [{ mem: 600 }] }, 300, /machine ran out/],
])(
  "a task is killed once it exceeds the memory of its %s",
  async (_, definition, options, fitting, message) => {
    let mem = fitting;
    await simulate({ ...OPTIONS, ...options, tasks: () => ({ usage: () => ({ mem }) }) }, async (cluster) => {
      await cluster.apply(definition);
      await cluster.run("3s");
      expect(cluster.tasks({ state: "TASK_FAILED" })).toEqual([]);
      mem++;
      await cluster.run("20s");
      expect(cluster.why("shop/web")).toMatch(/memory/i);
      expect(
        cluster
          .state()
          .get_tasks?.completed_tasks?.map(({ statuses }) => statuses?.at(-1)?.message)
          .join(),
      ).toMatch(message);
    });
  },
);

test.each([
  [{ memory: 500 }, 'usage has no option "memory"'],
  [{ mem: "500 MB" }, "must be a number"],
])("refuses the usage %j", async (usage, message) => {
  const tasks = () => ({ usage: usage as TaskUsage });
  await expect(simulate({ ...OPTIONS, tasks }, (cluster) => cluster.apply(APP))).rejects.toThrow(message);
});
