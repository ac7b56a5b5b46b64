// Spreading over zones and agents, and rebalancing.
import { describe, expect, test } from "vitest";
import { newCore } from "../../../../../src/frameworks/services/core/core.ts";
import { changeDesiredState } from "../../../../../src/frameworks/services/core/deployments/change.ts";
import type { Input } from "../../../../../src/frameworks/services/core/inputs.ts";
import {
  MOVE_TIMEOUT_MS,
  SPREAD_WAIT_MS,
  UNSUITABLE_AGENTS_READ_MAX,
} from "../../../../../src/frameworks/services/core/limits.ts";
import { planRebalance } from "../../../../../src/frameworks/services/core/spread/rebalance.ts";
import { load } from "../../../../../src/frameworks/services/core/state/load.ts";
import { finishStep, handleInput } from "../../../../../src/frameworks/services/core/step.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import { knownAgentsOf } from "../../../../../src/frameworks/services/placement/listed-agents.ts";
import { placeInstance } from "../../../../../src/frameworks/services/placement/place-instance.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { app, ports, scalar } from "../placement/samples.ts";
import { failOver, instancesOf, running, SECOND, skipsOf, taskIdsOf, web } from "./scenario.ts";
import { World } from "./world.ts";

/** The agent `east.1` is in the zone `east`. */
function domainOf(id: string) {
  const [name = "", rest] = id.split(".");
  return rest === undefined ? {} : { domain: { fault_domain: { region: { name: "r" }, zone: { name } } } };
}

function listing(ids: readonly string[], usedCpus = 0): Input {
  const common = { pid: "", active: true, attributes: {}, resources: { cpus: 4, mem: 9_000 } };
  const listed = ids.map((id) => ({
    ...common,
    id,
    hostname: `host-${id}`,
    used_resources: { cpus: usedCpus },
    ...domainOf(id),
  }));
  return { kind: "agents", agents: knownAgentsOf(listed) };
}

/** A core whose offers the test makes. */
function scripted(agents: Input) {
  const core = newCore(seededRandom("spread"), { place: placeInstance, secret: () => undefined });
  load(core, []);
  handleInput(core, agents);
  const offerOf = (id: string, role: string) => ({
    id: { value: id },
    framework_id: { value: "f" },
    agent_id: { value: id },
    hostname: `host-${id}`,
    allocation_info: { role },
    resources: [scalar("cpus", 4), scalar("mem", 9_000), ports(31_000, 32_000)],
    ...domainOf(id),
  });
  return {
    core,
    offerOf,
    deploy(overrides: Partial<AppDefinition>): void {
      const specs = new Map([["/web", app({ id: "/web", cpus: 0.1, ...overrides })]]);
      changeDesiredState(core, (desired) => ({ ...desired, specs }), { force: true });
      finishStep(core);
    },
    /** @param others agents that are offered to another role @returns the agents of all launched instances */
    offer(ids: readonly string[], others: readonly string[] = []): string {
      const offers = [...ids.map((id) => offerOf(id, "*")), ...others.map((id) => offerOf(id, "other"))];
      handleInput(core, { kind: "offers", offers });
      finishStep(core);
      return [...core.state.instances.values()]
        .flatMap(({ place }) => place?.agentId ?? [])
        .sort()
        .join(" ");
    },
  };
}

const ON_B: AppDefinition["constraints"] = [["hostname", "IS", "host-b"]];

describe("offers that arrive one at a time", () => {
  test("each get their share", () => {
    const { deploy, offer } = scripted(listing(["a", "b", "c"]));
    deploy({ instances: 6 });
    expect([offer(["a"]), offer(["a"], ["b", "c"]), offer(["c"]), offer(["b"])]).toEqual([
      "a a",
      "a a",
      "a a c c",
      "a a b b c c",
    ]);
  });

  test("are used by zone first", () => {
    const { deploy, offer } = scripted(listing(["east.1", "east.2", "east.3", "west.1"]));
    deploy({ instances: 4 });
    expect(offer(["east.1", "east.2", "east.3"])).toBe("east.1 east.2");
    expect(offer(["west.1"])).toBe("east.1 east.2 west.1 west.1");
  });

  test("get everything if the other agent stays silent, and the next instances do not wait for it again", () => {
    const { core, deploy, offer } = scripted(listing(["a", "b"]));
    deploy({ instances: 2 });
    expect(offer(["a"])).toBe("a");
    core.nowMs += SPREAD_WAIT_MS;
    expect(offer(["a"])).toBe("a a");
    deploy({ instances: 3 });
    expect(offer(["a"])).toBe("a a a");
  });

  test("each get their share, however slowly they come", () => {
    const { core, deploy, offer } = scripted(listing(["a", "b", "c"]));
    deploy({ instances: 6 });
    const placed = ["a", "b", "c"].map((id) => {
      core.nowMs += 10 * SPREAD_WAIT_MS;
      return offer([id]);
    });
    expect(placed).toEqual(["a a", "a a b b", "a a b b c c"]);
  });

  test("get twice as many of the waiting instances after each wait", () => {
    const { core, deploy, offer } = scripted(listing(Array.from({ length: 20 }, (_, at) => `a${at}`)));
    deploy({ instances: 20 });
    const counts = Array.from({ length: 9 }, () => {
      core.nowMs += SPREAD_WAIT_MS / 2;
      return offer(["a0"]).split(" ").length;
    });
    expect(counts).toEqual([1, 1, 3, 3, 7, 7, 15, 15, 20]);
  });

  test("get no more than their share while other services launch on the awaited agent", () => {
    const { core, offer } = scripted(listing(["a", "b"]));
    const queuedAfter = (others: number) => {
      const specs = new Map([
        ["/web", app({ id: "/web", cpus: 0.01, instances: 20 })],
        ["/db", app({ id: "/db", cpus: 0.01, instances: others, role: "other", constraints: ON_B })],
      ]);
      changeDesiredState(core, (desired) => ({ ...desired, specs }), { force: true });
      finishStep(core);
      core.nowMs += SPREAD_WAIT_MS / 2;
      offer([], ["b"]);
      core.nowMs += SPREAD_WAIT_MS / 2;
      offer(["a"]);
      return core.launchQueue.get("/web")?.size;
    };
    expect([1, 2, 3, 3].map(queuedAfter)).toEqual([10, 10, 10, 8]);
  });

  test("get no more than their share if earlier services have used up the search for other agents", () => {
    const ids = Array.from({ length: 1_000 }, (_, at) => `a${at}`);
    const { core, offer } = scripted(listing(ids));
    const specs = new Map();
    for (let at = 0; at <= UNSUITABLE_AGENTS_READ_MAX / ids.length; at++) {
      const id = `/pinned${at}`;
      specs.set(id, app({ id, cpus: 0.01, instances: 2, constraints: [["hostname", "IS", "host-a0"]] }));
    }
    specs.set("/web", app({ id: "/web", cpus: 0.01, instances: 10 }));
    changeDesiredState(core, (desired) => ({ ...desired, specs }), { force: true });
    finishStep(core);
    const queuedAfterOffer = () => offer(["a0"]) && core.launchQueue.get("/web")?.size;
    expect([queuedAfterOffer(), queuedAfterOffer()]).toEqual([10, 9]);
  });

  test("come again while an instance waits for another agent, unless they are too small", () => {
    const { core, deploy, offer, offerOf } = scripted(listing(["a", "b"]));
    deploy({ instances: 2 });
    expect(offer(["a"])).toBe("a");
    const full = { ...offerOf("full", "*"), resources: [scalar("mem", 9_000)] };
    handleInput(core, { kind: "offers", offers: [offerOf("a", "*"), full] });
    const unfiltered = finishStep(core)
      .flatMap(({ actions }) => actions)
      .flatMap((action) => (action.kind === "decline" && action.refuseSeconds === 0 ? action.offerIds : []));
    expect(unfiltered).toEqual(["a"]);
  });

  test.each([
    { kind: "lacks the held CPUs", isEarly: false, fields: { resources: [scalar("mem", 9_000)] } },
    { kind: "lacked them before", isEarly: true, fields: { resources: [scalar("mem", 9_000)] } },
    { kind: "is held for another service", isEarly: false, fields: { held_for: "/db" } },
  ])("wait for an agent whose offer $kind", ({ isEarly, fields }) => {
    const { core, deploy, offer, offerOf } = scripted(listing(["a", "b"]));
    const cut = { ...offerOf("b", "*"), ...fields };
    if (isEarly) handleInput(core, { kind: "offers", offers: [cut] });
    deploy({ instances: 2 });
    handleInput(core, { kind: "offers", offers: [offerOf("a", "*"), cut] });
    expect(offer(["b"])).toBe("a b");
  });

  test.each<[string, number, Partial<AppDefinition>]>([
    ["is full", 4, {}],
    ["fails a constraint", 0, { constraints: [["hostname", "IS", "host-a"]] }],
    ["is not where the others must be", 0, { constraints: [["hostname", "CLUSTER"]] }],
  ])("do not wait for an agent that %s", (_, usedCpus, overrides) => {
    const { deploy, offer } = scripted(listing(["a", "b"], usedCpus));
    deploy({ instances: 2, ...overrides });
    expect(offer(["a"])).toBe("a a");
  });
});

function agentsOf(world: World): string {
  return world
    .tasksOf("/web")
    .map(({ agentId }) => agentId)
    .sort()
    .join(" ");
}

test("added instances go to the emptiest agents, and a scale-down keeps the spread", async () => {
  const world = await running({ instances: 1 });
  for (const instances of [2, 3]) await running({ instances }, world);
  expect(agentsOf(world)).toBe("a0 a1 a2");
  const crowded = await running({ instances: 2 }, new World({ agents: 1 }));
  crowded.addAgent("a1");
  for (const instances of [3, 2]) await running({ instances }, crowded);
  expect(agentsOf(crowded)).toBe("a0 a1");
});

describe("a rebalance", () => {
  /** Three instances on one agent, which two more have joined. */
  async function crowded(overrides: Partial<AppDefinition> = {}): Promise<World> {
    const world = await running({ instances: 3, ...overrides }, new World({ agents: 1 }));
    for (const id of ["a1", "a2"]) world.addAgent(id);
    await world.runUntilSettled(world.services.handle(listing(["a0", "a1", "a2"])));
    return world;
  }

  const rebalance = (world: World, dryRun = false) =>
    world.runUntilSettled(world.services.rebalance(["/web"], { dryRun }));

  test.each([
    [1, 1, 3],
    [1, 0, 3],
    [0.5, 0, 2],
  ])(
    "with minimumHealthCapacity %d and maximumOverCapacity %d keeps %d running through a failover",
    async (minimumHealthCapacity, maximumOverCapacity, least) => {
      const world = await crowded({ upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity } });
      const before = taskIdsOf(world);
      expect((await rebalance(world, true)).moves.map(({ from, to }) => `${from} ${to}`)).toEqual([
        "host-a0 host-a1",
        "host-a0 host-a2",
      ]);
      expect(instancesOf(world).filter(({ isMoving }) => isMoving)).toEqual([]);
      await rebalance(world);
      failOver(world);
      for (let ms = 0; ms < 10 * SECOND; ms += 10) {
        await world.clock.advance(10);
        expect(
          world.tasksOf("/web").filter(({ state }) => state === "TASK_RUNNING").length,
        ).toBeGreaterThanOrEqual(least);
      }
      expect(agentsOf(world)).toBe("a0 a1 a2");
      expect(taskIdsOf(world).filter((id) => before.includes(id))).toHaveLength(1);
      expect(await rebalance(world)).toEqual({ moves: [], skipped: [] });
    },
  );

  test("moves an instance to a zone that has none", () => {
    const { core, deploy, offer } = scripted(listing(["east.1", "east.2"]));
    deploy({ instances: 2 });
    offer(["east.1", "east.2"]);
    for (const { tasks } of [...core.state.instances.values()])
      handleInput(core, {
        kind: "status",
        status: { task_id: { value: tasks._app?.id ?? "" }, state: "TASK_RUNNING" },
      });
    finishStep(core);
    expect(planRebalance(core, ["/web"]).moves).toEqual([]);
    handleInput(core, listing(["east.1", "east.2", "east.3", "west.1"]));
    expect(planRebalance(core, ["/web"]).moves).toMatchObject([{ to: "host-west.1" }]);
  });

  test("is canceled if the other agents are never offered, and restarts nothing", async () => {
    const world = await crowded();
    const before = taskIdsOf(world);
    for (const id of ["a1", "a2"]) world.cluster.deactivate(id);
    await rebalance(world);
    await world.clock.advance(MOVE_TIMEOUT_MS + SECOND);
    expect(taskIdsOf(world)).toEqual(before);
    expect(instancesOf(world).map(({ isMoving }) => isMoving)).toEqual([undefined, undefined, undefined]);
    expect(skipsOf(world)).toEqual(["rebalance-timeout"]);
  });

  test("asks the master for no room on the agent that its instances leave", async () => {
    const world = await crowded();
    for (const id of ["a1", "a2"]) world.cluster.deactivate(id);
    await rebalance(world);
    await world.clock.advance(SECOND);
    expect(world.services.demand()).toMatchObject([{ excludedAgentIds: ["a0"] }]);
  });

  test("respects constraints, volumes and deployments", async () => {
    const clustered = await crowded({ constraints: [["hostname", "CLUSTER"]] });
    expect(await rebalance(clustered)).toEqual({ moves: [], skipped: [] });
    const volumes = [{ name: "data", containerPath: "data", mode: "RW" } as const];
    const pinned = await crowded({ container: { type: "MESOS", volumes } });
    expect(await rebalance(pinned)).toMatchObject({
      moves: [],
      skipped: [{ reason: expect.stringContaining("volumes") }],
    });
    const deploying = await crowded();
    await deploying.change(web({ instances: 4 }));
    expect((await rebalance(deploying)).skipped).toEqual([
      { service: "/web", reason: "a deployment is in progress" },
    ]);
  });
});
