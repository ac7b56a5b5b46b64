// Runs the repairs world with random faults, and with scripted losses of most agents.
import { expect, test } from "vitest";
import { problemsView } from "../../../src/history/views/problems.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { REMOVAL_PAUSE_MS } from "../../../src/state/limits.ts";
import { apiAddressesOf } from "../../../src/testkit/machines/ports.ts";
import { REPAIRS_TICKS, RepairsWorld, repairsSwarm } from "./world.ts";

const UNHARMED = { unreachable: 0, launched: 0, killed: 0 };

async function scripted(masters: number, script: (world: RepairsWorld) => Promise<void>) {
  const sendTimeoutMs = { low: 900_000, high: 900_000 };
  const world = new RepairsWorld({
    ...repairsSwarm("scripted", 0),
    masters,
    agents: 3,
    raft: {},
    sendTimeoutMs,
  });
  expect((await world.run(() => script(world))).failure).toBeNull();
  return world.counts;
}

function leaderOf({ masters }: RepairsWorld) {
  return assertDefined(masters.find(({ master }) => master?.status().ready)?.master ?? undefined, "a leader");
}

test.each(["1", "2", "3"])("seed %s passes", async (seed) => {
  const { failure, counts } = await new RepairsWorld(repairsSwarm(seed, REPAIRS_TICKS)).run();
  expect(failure, `npm run sim -- --world repairs --seed ${seed}`).toBeNull();
  expect(counts.unreachable).toBeGreaterThan(0);
});

test.each([1, 2])("with the API of %i masters blocked, one that agents can reach leads", async (blocked) => {
  const counts = await scripted(3, async (world) => {
    const first = world.masters.findIndex(({ master }) => master === leaderOf(world));
    for (let i = 0; i < blocked; i++) world.network.block(apiAddressesOf(`m${((first + i) % 3) + 1}`));
    await world.wait(100_000);
    const { absentAgents, absentFrameworks } = leaderOf(world).state();
    expect([absentAgents.size, absentFrameworks.size]).toEqual([0, 0]);
  });
  expect(counts).toEqual({ ...UNHARMED, elections: blocked });
});

test("a master transfers leadership again in a second outage", async () => {
  const counts = await scripted(3, async (world) => {
    for (let outage = 0; outage < 4; outage++) {
      const repair = world.network.block(apiAddressesOf(leaderOf(world).status().self));
      await world.wait(70_000);
      repair();
    }
  });
  expect(counts).toEqual({ ...UNHARMED, elections: 4 });
});

test("a single master that has lost all agents keeps them, and lists the problem", async () => {
  const counts = await scripted(1, async (world) => {
    world.network.block(apiAddressesOf("m1"));
    await world.wait(2 * REMOVAL_PAUSE_MS);
    const state = leaderOf(world).state();
    const { problems } = problemsView(state, (state.leader?.electedAt ?? 0) + REMOVAL_PAUSE_MS, String);
    expect(problems.find(({ kind }) => kind === "most-agents-lost")?.text).toContain("3 of 3 agents");
  });
  expect(counts).toEqual({ ...UNHARMED, elections: 0 });
});

test("if most agents are down, each master leads once, and replacements start after the pause", async () => {
  await scripted(3, async (world) => {
    for (const agent of world.agents.slice(1)) agent.kill();
    await world.wait(REMOVAL_PAUSE_MS);
    expect(world.counts).toEqual({ ...UNHARMED, elections: 3 });
    await world.wait(150_000);
    expect(world.counts).toMatchObject({ elections: 3, unreachable: 2, launched: 2 });
  });
});

test("the loss of one agent causes no election and no delay, and its return kills only what was replaced", async () => {
  const counts = await scripted(3, async (world) => {
    world.agents[0]?.kill();
    await world.wait(40_000);
  });
  expect(counts).toEqual({ elections: 0, unreachable: 1, launched: 1, killed: 1 });
});
