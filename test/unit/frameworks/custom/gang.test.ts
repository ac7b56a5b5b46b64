// The gang scheduler of the guide, on `tepui/framework` in `tepui/simulation`.
// Guards: nothing.
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { gangs, type Spec, type State } from "../../../../examples/gang/gang.ts";
import { Framework, runTasks } from "../../../../src/frameworks/sdk/index.ts";
import { type RunningFramework, startFramework } from "../../../../src/host/framework/index.ts";
import {
  type Cluster,
  type FaultName,
  type SimulationOptions,
  type StartingTask,
  simulate,
  type TaskBehavior,
} from "../../../../src/testkit/index.ts";
import { IS_THOROUGH } from "../../../support/thorough.ts";

interface World {
  readonly cluster: Cluster;
  /** Every worker that has started, in order. */
  readonly started: readonly StartingTask[];
  leader(): RunningFramework<Spec, State>;
  stateOf(path: string): State | undefined;
}

const TRAIN = { workers: 4, cpus: 3, command: "train" };

/** Two processes of the framework, on agents with 4 CPUs each. */
async function withGangs(options: SimulationOptions, run: (world: World) => Promise<void>): Promise<void> {
  const started: StartingTask[] = [];
  const tasks = (task: StartingTask): TaskBehavior | undefined => {
    if (task.environment.RANK !== undefined) started.push(task);
    return options.tasks?.(task);
  };
  await simulate({ masters: 1, agents: 4, seed: 1, shrinkFor: 0, ...options, tasks }, async (cluster) => {
    const processes: RunningFramework<Spec, State>[] = [];
    for (const at of [0, 1]) {
      const start = async (connection: { masters: readonly string[] }) => {
        processes[at] = await startFramework(gangs, connection);
      };
      await cluster.start(start, { name: `s${at}` });
    }
    const leader = () => processes.find((each) => each.isLeader()) ?? expect.unreachable("no leader");
    const stateOf = (path: string) =>
      processes.flatMap((each) => each.workloads()).find((each) => each.path === path)?.state;
    await cluster.until(() => processes.some((each) => each.isLeader()));
    await run({ cluster, started, leader, stateOf });
  });
}

/** The containers are the ranks of one launch. */
function expectOneGang({ cluster, started }: World, size: number): void {
  const running = started.filter(({ id }) => cluster.containers({ task: id }).length > 0);
  const ranks = running.map(({ environment }) => Number(environment.RANK)).sort();
  expect(ranks).toEqual([...Array(size).keys()]);
  const peers = running[0]?.environment.PEERS?.split(",") ?? [];
  expect(new Set(peers).size).toBe(size);
  for (const { environment: env } of running) {
    expect(env).toMatchObject({ WORLD_SIZE: String(size), PEERS: peers.join() });
    expect(peers[Number(env.RANK)]).toMatch(new RegExp(`:${env.PORT}$`));
    expect(`${env.MASTER_ADDR}:${env.MASTER_PORT}`).toBe(peers[0]);
  }
}

test("the example has fewer than 300 lines", () => {
  const directory = new URL("../../../../examples/gang/", import.meta.url);
  const texts = readdirSync(directory).map((name) => readFileSync(new URL(name, directory), "utf8"));
  expect(texts.join("").split("\n").length).toBeLessThan(300);
});

test("no worker starts until all fit, and a waiting gang blocks nobody", async () => {
  await withGangs({}, async (world) => {
    const { cluster, started, leader, stateOf } = world;
    const other = new Framework({ ...cluster.connection(), name: "other" });
    await other.start();
    const blocker = runTasks(other, [{ id: "blocker", cpus: 2, mem: 32, command: "sleep 100" }]);
    await cluster.until(() => cluster.containers().length === 1);
    await leader().put("/train", { ...TRAIN, command: "sleep 30" });
    await cluster.run("10 s");
    expect(cluster.offers({ framework: "gangs" })).toEqual([]);
    await leader().put("/small", { workers: 2, command: "sleep 5" });
    await cluster.until(() => stateOf("/small")?.phase === "succeeded", { within: "15 s" });
    await cluster.run("60 s");
    expect([started.length, stateOf("/train")?.phase]).toEqual([2, "waiting"]);

    await blocker;
    await cluster.run("5 s");
    expectOneGang(world, 4);
    await cluster.until(() => stateOf("/train")?.phase === "succeeded");
    expect(started).toHaveLength(6);
  });
});

test("a gang starts although another framework refills every CPU that becomes free", async () => {
  await withGangs({}, async (world) => {
    const { cluster, leader } = world;
    const other = new Framework({ ...cluster.connection(), name: "other" });
    await other.start();
    const stream = Array.from({ length: 150 }, (_, at) => ({
      id: `t${at}`,
      cpus: 1,
      mem: 32,
      command: `sleep ${20 + (at % 16)}`,
    }));
    const done = runTasks(other, stream);
    await cluster.run("10 s");
    await leader().put("/train", { ...TRAIN, command: "sleep 60" });
    await cluster.run("35 s");
    expectOneGang(world, 4);
    await done;
  });
});

test("a failed worker restarts the whole gang, until the retries are used up", async () => {
  const tasks = ({ environment }: StartingTask) =>
    environment.RANK === "2" ? { runsFor: "10 s", exitCode: 3 } : undefined;
  await withGangs({ tasks }, async ({ cluster, started, leader, stateOf }) => {
    await leader().put("/train", { ...TRAIN, retries: 1 });
    await cluster.run("60 s");
    expect(stateOf("/train")).toMatchObject({
      phase: "failed",
      reason: expect.stringMatching(/^rank 2: .*3/),
    });
    expect(leader().workloads()[0]?.tasks[2]).toMatchObject({ phase: "failed", exitCode: 3 });
    expect([started.length, cluster.containers().length]).toEqual([8, 0]);
  });
});

test("a changed spec replaces the gang, the same spec does not, and a deletion kills it", async () => {
  await withGangs({}, async (world) => {
    const { cluster, started, leader } = world;
    for (const workers of [4, 4, 2]) {
      await leader().put("/train", { ...TRAIN, workers });
      await cluster.run("10 s");
      expectOneGang(world, workers);
    }
    expect(started).toHaveLength(6);
    await expect(leader().put("/train", { ...TRAIN, worker: 1 })).rejects.toThrow("unknown fields: worker");
    await expect(leader().put("/Train_1", TRAIN)).rejects.toThrow("lowercase letters");
    await leader().remove("/train");
    await cluster.run("5 s");
    expect([cluster.containers(), leader().workloads()]).toEqual([[], []]);
  });
});

test("the gang keeps running while schedulers and masters die", async () => {
  await withGangs({ masters: 3 }, async (world) => {
    await world.leader().put("/train", TRAIN);
    await world.leader().put("/next", TRAIN);
    const faults = ["s0", "s1"].map(
      (on, at) => ({ fault: "scheduler dies", on, at: 10_000 + at * 50_000, for: "45 s" }) as const,
    );
    await world.cluster.run("150 s", {
      faults: [...faults, { fault: "leader dies", at: "70 s", for: "10 s" }],
    });
    expectOneGang(world, 4);
    expect([world.started.length, world.stateOf("/train")?.phase]).toEqual([4, "running"]);
    await world.leader().remove("/train");
    await world.cluster.until(() => world.stateOf("/next")?.phase === "running", { within: "5 s" });
  });
});

const FAULTS: readonly FaultName[] = [
  "leader dies",
  "partition",
  "agent lost",
  "connection reset",
  "scheduler dies",
  "scheduler partition",
];

test.each(IS_THOROUGH ? [10, 11, 12, 13, 14, 15, 16, 17, 18, 19] : [13])(
  "exactly one whole gang runs after faults, seed %i",
  async (seed) => {
    await withGangs({ masters: 3, agents: 5, seed }, async (world) => {
      await world.leader().put("/train", { ...TRAIN, retries: 0 });
      await world.cluster.run("6 minutes", { faults: FAULTS });
      await world.cluster.run("1 minute");
      expectOneGang(world, 4);
      expect(world.cluster.containers()).toHaveLength(4);
    });
  },
);
