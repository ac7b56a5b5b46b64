// Many teams deploy at once, so each role is offered only a few agents at a time. Their services must be spread all the same.
// Guards: nothing.
import { expect, it } from "vitest";
import { maxOf } from "../../../../src/kernel/lists.ts";
import { inCluster } from "./meter.ts";
import { agentsIn, appOf, ZONES } from "./workload.ts";

const TEAMS = Array.from({ length: 20 }, (_, number) => `team${number}`);
const AGENTS_PER_ZONE = 10;
const INSTANCES = 20;
const PAUSE_MS = 1_500;

it("puts at most three instances of a service on one agent, although the leader is slow", async () => {
  const namespaces = Object.fromEntries(TEAMS.map((team) => [team, {}]));
  const apps = TEAMS.map((team) => ({ ...appOf(`/${team}/web`, INSTANCES), cpus: 0.01, mem: 32 }));
  const { events } = await inCluster(
    agentsIn(ZONES, AGENTS_PER_ZONE),
    (cluster, meter) =>
      meter.measure(async () => {
        await cluster.apply(apps, { wait: false });
        while (cluster.tasks().length < TEAMS.length * INSTANCES) {
          meter.world.leader()?.pause(PAUSE_MS);
          await cluster.run(PAUSE_MS + 20);
        }
      }),
    { namespaces },
  );
  const launches = events.filter((event) => event.kind === "TaskLaunched");
  const stacks = Map.groupBy(launches, ({ taskId, agentId }) => `${taskId.split(".")[0]} ${agentId}`);
  expect(launches).toHaveLength(TEAMS.length * INSTANCES);
  expect(maxOf([...stacks.values()].map(({ length }) => length))).toBeLessThanOrEqual(3);
}, 120_000);
