// Random requests under failovers, lost calls and failing agents.
import { expect, test } from "vitest";
import { below, chance, pick, seededRandom } from "../../../../../src/kernel/random.ts";
import { someOf } from "../../../../support/thorough.ts";
import { DockerWorld, type Spec } from "./world.ts";

const SEEDS = someOf(40);
const AGENTS = ["a1", "a2", "a3"];

async function simulate(seed: number) {
  const random = seededRandom(`docker ${seed}`);
  const world = new DockerWorld({ seed });
  world.lossRate = 0.1;
  const specs = new Map<string, Spec>();
  /** Upper and lower bounds on the runs of each container without a restart policy. */
  const [requested, confirmed] = [new Map<string, number>(), new Map<string, number>()];
  const count = (counts: Map<string, number>, id: string) => counts.set(id, (counts.get(id) ?? 0) + 1);
  function start(id: string): void {
    count(requested, id);
    const onOutcome = ({ kind }: { kind: string }) => kind === "started" && count(confirmed, id);
    void world.start(id).then(({ progress, outcome }) => progress === "pending" && outcome.then(onOutcome));
  }
  function create(): void {
    const id = `c${specs.size}`;
    const restart = pick(random, ["no", "no", "always"] as const);
    const spec = {
      restart,
      autoRemove: restart === "no" && chance(random, 0.3),
      namespace: pick(random, ["", "shop"]),
      ...(restart === "no" && chance(random, 0.6) ? { runMs: below(random, 300) } : {}),
      volumes: chance(random, 0.3) ? [`v${below(random, 3)}`] : [],
    };
    specs.set(id, spec);
    void world.create(id, spec);
    if (chance(random, 0.8)) start(id);
  }
  const any = () => `c${below(random, specs.size + 1)}`;
  const actions = [
    ...[create, create, create, () => start(any()), () => start(any())],
    ...[() => world.stop(any()), () => world.remove(any()), () => world.createLayer(any())],
    ...[
      () => world.failOverFramework(),
      () => world.failOverMaster(),
      () => world.reboot(pick(random, AGENTS)),
    ],
    () => world.setAgent(pick(random, AGENTS), pick(random, ["up", "up", "unreachable"] as const)),
    () => chance(random, 0.1) && world.setAgent("a3", "gone"),
  ];
  for (let step = 0; step < 60; step++) {
    pick(random, actions)();
    await world.advance(pick(random, [0, 5, 20, 40, 500, 3_000]));
  }
  world.lossRate = 0;
  for (const agent of AGENTS) world.setAgent(agent, "up");
  // Frees the offers whose DECLINE was lost. The SDK resubscribes after a lost call, which has the same effect.
  world.cluster.returnOffers();
  await world.advance(70_000);
  return { world, specs, requested, confirmed };
}

test("no start runs twice, and containers, tasks and layers agree once the faults end", async () => {
  let runs = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { world, specs, requested, confirmed } = await simulate(seed);
    const { containers, leftovers } = world.stored();
    const problems = [...world.violations];
    for (const [id, { restart }] of specs) {
      const count = world.runsOf(id).length;
      if (restart === "no" && count > (requested.get(id) ?? 0)) problems.push(`${id} ran too often`);
      if (count < (confirmed.get(id) ?? 0)) problems.push(`${id} was reported as started but did not run`);
    }
    const lostVolumes = [...world.cluster.state.namedVolumes.values()]
      .filter(({ agentId }) => world.cluster.agents.get(agentId)?.status === "gone")
      .map(({ name }) => name);
    const hasLostVolume = (id: string) => specs.get(id)?.volumes?.some((name) => lostVolumes.includes(name));
    for (const { id, goal, task, status } of containers) {
      if (goal !== undefined && !hasLostVolume(id)) problems.push(`${id} still waits for ${goal}`);
      if (task?.stop !== undefined || task?.isUnreachable) problems.push(`${id} is still in transition`);
      if (status === "exited" && goal === undefined && specs.get(id)?.autoRemove)
        problems.push(`${id} was not removed`);
    }
    const live = world.cluster.alive().map(({ id }) => id);
    const running = containers.flatMap(({ status, task }) =>
      status === "running" ? (task?.id ?? "none") : [],
    );
    const homes = new Set(containers.map(({ id, home }) => `${home?.agentId}/${id}`));
    const orphans = [...world.layers].filter((layer) => !homes.has(layer));
    expect({ problems, running: running.sort(), leftovers, orphans }, `seed ${seed}`).toEqual({
      problems: [],
      running: live.sort(),
      leftovers: [],
      orphans: [],
    });
    runs += world.ran.length;
  }
  expect(runs).toBeGreaterThan(5 * SEEDS);
});
