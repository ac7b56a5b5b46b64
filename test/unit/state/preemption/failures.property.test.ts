// Known failures of preemption in other systems, on random clusters. The frameworks launch whatever fits, and launch
// their preempted tasks again.
// Guards: nothing.
import { describe, expect, it } from "vitest";
import { scalarOf } from "../../../../src/allocator/index.ts";
import type { FrameworkId } from "../../../../src/kernel/ids.ts";
import type { Offer } from "../../../../src/state/model.ts";
import { fc } from "../../../support/seeded.ts";
import { scalars, taskSpec } from "../support/cluster.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

const ROLES = ["a", "b", "c/x", "c/y"];
const TICK_MS = 500;
const TICKS_MAX = 60;
const RUNS = { numRuns: 25 };

const teams = fc.record({
  cpus: fc.integer({ min: 1, max: 2 }),
  wants: fc.integer({ min: 1, max: 12 }),
  guarantee: fc.nat({ max: 3 }),
  priority: fc.nat({ max: 1 }),
  role: fc.constantFrom(...ROLES),
});
const scenarios = fc.record({
  agents: fc.array(fc.integer({ min: 2, max: 5 }), { minLength: 1, maxLength: 3 }),
  teams: fc.array(teams, { minLength: 2, maxLength: 4 }),
});
type Scenario = typeof scenarios extends fc.Arbitrary<infer Value> ? Value : never;
type Team = Scenario["teams"][number] & { readonly id: FrameworkId };

/** The first team fills the cluster before the others state their demand. */
class World extends PreemptingCluster {
  readonly teams: readonly Team[];
  readonly guarantees = new Map<string, number>();
  #launched = 0;

  constructor(scenario: Scenario) {
    super();
    for (const cpus of scenario.agents) this.cpuAgent(cpus);
    for (const { role, guarantee } of scenario.teams) if (guarantee > 0) this.guarantees.set(role, guarantee);
    for (const [role, cpus] of this.guarantees) this.quota(role, { cpus });
    this.teams = scenario.teams.map((team, at) => ({
      ...team,
      id: this.team(team.role),
      wants: at === 0 ? 15 : team.wants,
    }));
    this.answerOffers(this.teams.slice(0, 1));
  }

  waiting({ id, wants }: Team): number {
    return wants - this.liveTasks().filter(({ frameworkId }) => frameworkId === id).length;
  }

  used(role: string): number {
    return this.liveTasks().reduce(
      (all, task) => all + (task.role === role ? scalarOf(task.resources, "cpus") / 1_000 : 0),
      0,
    );
  }

  /** The ordinary offers come first, so the victims' frameworks get their chance to take the room back. */
  step(): void {
    this.stopKilled();
    this.answerOffers(this.teams);
    this.tick(TICK_MS);
    this.answerOffers(this.teams);
  }

  /** @returns whether preemption came to rest */
  settle(ticks = TICKS_MAX): boolean {
    for (let tick = 0, quiet = 0; tick < ticks; tick++) {
      const before = this.started().length;
      this.step();
      quiet = this.state.preemption.active.size === 0 && this.started().length === before ? quiet + 1 : 0;
      if (quiet === 2) return true;
    }
    return false;
  }

  answerOffers(active: readonly Team[]): void {
    for (const team of active) this.#restate(team);
    for (
      let offers = [...this.state.offers.values(), ...this.allocate()];
      offers.length > 0;
      offers = [...this.allocate()]
    )
      for (const offer of offers) this.#answer(offer);
  }

  events() {
    return this.log.flatMap(({ events }) => events);
  }

  started() {
    return this.events().flatMap((event) => (event.kind === "PreemptionStarted" ? [event.preemption] : []));
  }

  kills(): number {
    return this.events().filter(({ kind }) => kind === "TaskKillRequested").length;
  }

  #restate(team: Team): void {
    const { id: frameworkId, role, cpus, priority } = team;
    const count = this.waiting(team);
    this.request(frameworkId, { demands: count === 0 ? [] : [demand(role, cpus, { count, priority })] });
    this.do({ kind: count === 0 ? "suppress" : "revive", frameworkId, roles: [] });
  }

  #answer(offer: Offer): void {
    const team = this.teams.find(({ id }) => id === offer.frameworkId);
    if (team === undefined) return;
    const { cpus, priority } = team;
    const length = Math.min(this.waiting(team), Math.floor(scalarOf(offer.resources, "cpus") / 1_000 / cpus));
    const more = { resources: scalars({ cpus }), ...(priority === 0 ? {} : { priority }) };
    this.accept(
      [offer],
      Array.from({ length }, () => taskSpec(`t${this.#launched++}`, offer.agentId, more)),
      1_000,
    );
  }
}

async function forAll(check: (world: World, scenario: Scenario) => void): Promise<void> {
  let kills = 0;
  const property = fc.property(scenarios, (scenario) => {
    const world = new World(scenario);
    check(world, scenario);
    kills += world.kills();
  });
  await fc.assert(property, RUNS);
  expect(kills).toBeGreaterThan(RUNS.numRuns / 2);
}

describe("preemption", () => {
  it("comes to rest, and every kill leads to a launch in the freed room", async () => {
    await forAll((world) => {
      expect(world.settle()).toBe(true);
      const events = world.events();
      const killedFor = new Set(
        events.flatMap((e) => (e.kind === "PreemptionAdvanced" && e.phase === "stopping" ? [e.id] : [])),
      );
      const outcomes = events.flatMap((e) =>
        e.kind === "PreemptionEnded" && killedFor.has(e.id) ? [e.outcome] : [],
      );
      expect(outcomes.filter((outcome) => outcome !== "launched")).toEqual([]);
    });
  });

  it("kills nothing for work that has meanwhile started", async () => {
    await fc.assert(
      fc.property(scenarios, (scenario) => {
        const world = new World(scenario);
        world.step();
        world.cpuAgent(200);
        world.settle();
        expect([world.kills(), world.victims()]).toEqual([0, []]);
      }),
      RUNS,
    );
  });

  it("reclaims a guarantee whenever one victim would suffice, and takes no role below its own", async () => {
    await forAll((world) => {
      const kept = [...world.guarantees].map(
        ([role, cpus]) => [role, Math.min(cpus, world.used(role))] as const,
      );
      world.settle();
      for (const [role, cpus] of kept) expect(world.used(role)).toBeGreaterThanOrEqual(cpus);
      const surplus = (role: string) => world.used(role) - (world.guarantees.get(role) ?? 0);
      for (const team of world.teams.filter(
        (each) => world.waiting(each) > 0 && surplus(each.role) + each.cpus <= 0,
      )) {
        const victims = world.liveTasks().filter(({ role, resources }) => {
          const cpus = scalarOf(resources, "cpus") / 1_000;
          return role !== team.role && cpus >= team.cpus && surplus(role) >= cpus;
        });
        expect(victims).toEqual([]);
      }
    });
  });

  it("starts no second round after a change of leader", async () => {
    await forAll((world, scenario) => {
      const twin = new World(scenario);
      for (const each of [world, twin]) each.settle(3);
      world.failOver();
      for (const each of [world, twin]) each.settle();
      expect(world.kills()).toBeLessThanOrEqual(twin.kills());
    });
  });
});
