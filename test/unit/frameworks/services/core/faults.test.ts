// Random fault injection: the process crashes between any two steps, agents disconnect and return, tasks fail, health
// checks flap, and deployments overlap. Afterwards, exactly the desired tasks must run.
import { expect, test } from "vitest";
import type { RunSpec } from "../../../../../src/frameworks/services/model.ts";
import type { Random } from "../../../../../src/kernel/ports.ts";
import { below, chance, pick, seededRandom } from "../../../../../src/kernel/random.ts";
import { someOf } from "../../../../support/thorough.ts";
import { app } from "../placement/samples.ts";
import { World } from "./world.ts";

const IDS = ["/a", "/b", "/c/d"];
const SECOND = 1_000;
/** Set SEEDS=1000 FIRST=500 to run other seeds. */
const { SEEDS = someOf(20), FIRST = "0" } = process.env;

test.each(Array.from({ length: Number(SEEDS) }, (_, seed) => Number(FIRST) + seed))(
  "converges after random faults, seed %i",
  async (seed) => {
    const random = seededRandom(seed);
    const world = new World({ agents: 4, seed });
    world.writeMs = () => 1 + below(random, 30);
    world.cluster.delayMs = () => 1 + below(random, 200);
    world.behave = () =>
      chance(random, 0.1)
        ? ["TASK_STARTING", "TASK_RUNNING", "TASK_FAILED"]
        : ["TASK_STARTING", "TASK_RUNNING"];
    world.isHealthy = () => chance(random, 0.7);
    for (let step = 0; step < 60; step++) {
      injectFault(world, random);
      await world.clock.advance(below(random, 3 * SECOND));
    }
    world.behave = () => ["TASK_STARTING", "TASK_RUNNING"];
    world.isHealthy = () => true;
    for (const id of world.cluster.agents.keys()) world.cluster.reconnectAgent(id);
    if (!world.isUp) world.start();
    await world.settle();
    // Periodic reconciliation finds tasks that return late.
    await world.clock.advance(1_300 * SECOND);
    expectConverged(world);
    world.kill();
    world.start();
    await world.clock.advance(60 * SECOND);
    expectConverged(world);
  },
);

function injectFault(world: World, random: Random): void {
  if (!world.isUp) {
    if (chance(random, 0.5)) world.start();
    return;
  }
  const agentId = pick(random, [...world.cluster.agents.keys()]);
  const task = pick(random, [...world.cluster.alive(), undefined]);
  const kind = below(random, 9);
  if (kind === 0) world.kill();
  else if (kind === 1) world.cluster.disconnectAgent(agentId);
  else if (kind === 2) world.cluster.reconnectAgent(agentId);
  else if (kind === 3 && task !== undefined)
    world.cluster.setTaskState(task.info.task_id.value, "TASK_FAILED");
  else if (kind === 4 && task !== undefined) {
    void world.services
      .kill([task.info.task_id.value.split(".").slice(0, 2).join(".")], {
        force: true,
        scale: chance(random, 0.3),
      })
      .catch(() => undefined);
  } else if (kind === 5) {
    const [deployment] = world.services.state().deployments.keys();
    if (deployment !== undefined)
      void world.services.cancelDeployment(deployment, { force: chance(random, 0.3) }).catch(() => undefined);
  } else if (kind === 6 && task !== undefined) {
    const taskId = task.info.task_id.value;
    void world.services
      .handle({ kind: "health", taskId, check: 0, isHealthy: false, shouldKill: true })
      .catch(() => undefined);
  } else {
    const id = pick(random, IDS);
    const next = chance(random, 0.15) ? undefined : randomApp(random, id);
    void world.deploy({ [id]: next }, { force: chance(random, 0.5) }).catch(() => undefined);
  }
}

/** One of the apps has persistent volumes. */
const DATA = {
  role: "db",
  container: { type: "MESOS", volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 10 } }] },
} as const;

function randomApp(random: Random, id: string): RunSpec {
  return app({
    id,
    ...(id === "/b" ? DATA : {}),
    ...(id === "/a" ? { healthChecks: [{ protocol: "HTTP" }] } : {}),
    cmd: `run ${below(random, 3)}`,
    instances: below(random, 5),
    unreachableStrategy: pick(random, [
      "disabled",
      { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
      { inactiveAfterSeconds: 2, expungeAfterSeconds: 6 },
    ] as const),
    upgradeStrategy: {
      minimumHealthCapacity: pick(random, [0, 0.5, 1]),
      maximumOverCapacity: pick(random, [0, 0.5, 1]),
    },
  });
}

/** Asserts that each app has its desired number of tasks, that the core knows all of them, and that no others run. */
function expectConverged(world: World): void {
  const { desired, instances } = world.services.state();
  for (const id of IDS) {
    const spec = desired.specs.get(id);
    const count = spec?.kind === "app" ? spec.definition.instances : 0;
    expect(
      world.tasksOf(id).map(({ info }) => info.task_id.value),
      `${id} at the end`,
    ).toHaveLength(count);
  }
  const known = new Set(
    [...instances.values()].flatMap(({ tasks }) => Object.values(tasks).map(({ id }) => id)),
  );
  for (const { info } of world.cluster.alive()) expect(known).toContain(info.task_id.value);
  const stopped = [...instances.values()].filter(({ goal }) => goal === "Stopped");
  expect(instances.size - stopped.length).toBe(world.cluster.alive().length);
}
