// No instance stops before its replacement starts unless the admission check has passed for the replacement.

import { expect, test } from "vitest";
import { roomOf } from "../../../../../src/frameworks/sdk/placement/offer.ts";
import type { AdmissionVerdict } from "../../../../../src/frameworks/sdk/pure.ts";
import { CHECK_REFUSED_RETRY_MS } from "../../../../../src/frameworks/services/core/limits.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import type { ReplacementCheck } from "../../../../../src/frameworks/services/interfaces.ts";
import { replacementChecker } from "../../../../../src/frameworks/services/placement/admission.ts";
import { PLAIN } from "../placement/samples.ts";
import { commandsOf, failOver, running, SECOND, skipsOf, taskIdsOf, web } from "./scenario.ts";
import { World } from "./world.ts";

const STOPS_FIRST = { upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 } };
const REFUSED = { status: "refused", reason: "no image" } as const;
const PASSED = { status: "passed", reason: "" } as const;
const withVolume = (volume: object) =>
  ({
    ...STOPS_FIRST,
    role: "db",
    container: { type: "MESOS", volumes: [{ containerPath: "data", mode: "RW", ...volume }] },
  }) as unknown as Partial<AppDefinition>;

function setUp(agents = 3) {
  const masters = { verdict: REFUSED as AdmissionVerdict, checks: [] as ReplacementCheck[] };
  const checkReplacement = async (check: ReplacementCheck) => {
    masters.checks.push(check);
    return masters.verdict;
  };
  return { masters, world: new World({ agents, checkReplacement }) };
}

const holdsOf = (world: World) => [...world.services.state().deployments.values()].map(({ held }) => held);

test.each<[string, Partial<AppDefinition>, boolean]>([
  ["no minimum of healthy instances", { ...STOPS_FIRST, instances: 2 }, false],
  ["a named volume", withVolume({ name: "data" }), true],
  ["a persistent volume", withVolume({ persistent: { type: "root", size: 1, constraints: [] } }), true],
  ["an instance on every agent", { ...STOPS_FIRST, labels: { TEPUI_EVERY_AGENT: "true" } }, false],
])(
  "an update of a service with %s waits for the check, also after a failover",
  async (_, fields, keepsAgent) => {
    const { world, masters } = setUp();
    await running({ ...fields, cmd: "old" }, world);
    await world.clock.advance(10 * SECOND);
    const [before, agentId] = [taskIdsOf(world), world.tasksOf("/web")[0]?.agentId];
    await world.change(web({ ...fields, cmd: "new" }));
    await world.clock.advance(30 * SECOND);
    failOver(world);
    await world.clock.advance(30 * SECOND);
    expect(taskIdsOf(world)).toEqual(before);
    expect(holdsOf(world)).toEqual([{ "/web": { isRefused: true, reason: "no image" } }]);
    expect(masters.checks.at(-1)?.agentId).toBe(keepsAgent ? agentId : undefined);
    expect(masters.checks.length).toBeLessThanOrEqual(2 + (60 * SECOND) / CHECK_REFUSED_RETRY_MS);
    masters.verdict = PASSED;
    await world.settle();
    await world.clock.advance(10 * SECOND);
    expect(commandsOf(world)).toEqual(before.map(() => "new"));
  },
);

test("each step of an update gets its own check", async () => {
  const { world, masters } = setUp();
  const fields = { instances: 3, upgradeStrategy: { minimumHealthCapacity: 0.6, maximumOverCapacity: 0 } };
  await running({ ...fields, cmd: "old" }, world);
  masters.verdict = PASSED;
  world.behave = () => {
    masters.verdict = REFUSED;
    return ["TASK_RUNNING"];
  };
  await world.change(web({ ...fields, cmd: "new" }));
  await world.clock.advance(60 * SECOND);
  expect(commandsOf(world).toSorted()).toEqual(["new", "old", "old"]);
});

test("an update that starts the replacements first, a scale-down and a deletion need no check", async () => {
  const { world, masters } = setUp();
  await running({ instances: 3, cmd: "old" }, world);
  await running({ instances: 3, cmd: "new" }, world);
  await running({ instances: 1, cmd: "new" }, world);
  await world.change({ "/web": undefined });
  await world.settle();
  expect([masters.checks, taskIdsOf(world)]).toEqual([[], []]);
});

test("a rebalance without surge stops nothing while no other agent can take the instance", async () => {
  const { world, masters } = setUp(1);
  await running({ ...STOPS_FIRST, instances: 2 }, world);
  const before = taskIdsOf(world);
  world.addAgent("a1");
  const room = roomOf(PLAIN);
  const agents = ["a0", "a1"].map((agentId) => ({
    place: { agentId, host: `host-${agentId}`, attributes: [], volumes: [] },
    room,
    hasGpus: false,
  }));
  await world.runUntilSettled(world.services.handle({ kind: "agents", agents }));
  const { moves } = await world.runUntilSettled(world.services.rebalance(["/web"], { dryRun: false }));
  await world.clock.advance(60 * SECOND);
  expect([moves.length, taskIdsOf(world)]).toEqual([1, before]);
  expect(skipsOf(world)).toEqual(["replacement-refused"]);
  masters.verdict = PASSED;
  await world.clock.advance(60 * SECOND);
  expect(world.cluster.killCauses()).toEqual(["rebalance"]);
  expect(
    world
      .tasksOf("/web")
      .map(({ agentId }) => agentId)
      .toSorted(),
  ).toEqual(["a0", "a1"]);
});

test("the check rules out the agents on which UNIQUE allows no further replacement", async () => {
  const excluded: unknown[] = [];
  const check = async ({ excludedAgentIds = [] }: { readonly excludedAgentIds?: readonly string[] }) => {
    excluded.push(excludedAgentIds);
    return excludedAgentIds.length === 0 ? PASSED : REFUSED;
  };
  const world = new World({ agents: 2, checkReplacement: replacementChecker({ check }, () => undefined) });
  const fields: Partial<AppDefinition> = {
    instances: 2,
    constraints: [["hostname", "UNIQUE"]],
    upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 },
  };
  await running({ ...fields, cmd: "old" }, world);
  await world.change(web({ ...fields, cmd: "new" }));
  await world.clock.advance(60 * SECOND);
  expect([...commandsOf(world)].sort()).toEqual(["new", "old"]);
  expect(excluded.at(-1)).toEqual([world.tasksOf("/web").at(-1)?.agentId]);
});
