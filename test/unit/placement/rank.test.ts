// The order of agents, and that a shortlist changes no choice.
import { expect, test } from "vitest";
import { needsOf } from "../../../src/frameworks/sdk/placement/needs.ts";
import { type Load, Loads } from "../../../src/placement/load.ts";
import { type Candidate, placeOnBest, ranked } from "../../../src/placement/rank.ts";
import { Shortlist } from "../../../src/placement/shortlist.ts";
import { fc } from "../../support/seeded.ts";

const SERVICE = needsOf({ resources: { cpus: 0.5 } });
const BATCH = needsOf({ resources: { cpus: 0.5 }, batch: true });
const GPU = needsOf({ resources: { cpus: 0.5, gpus: 1 } });

interface Agent extends Candidate {
  readonly load: Load;
}

function agent(
  agentId: string,
  zone: string,
  { cpus = 8, used = 0, tasks = Math.sign(used), gpus = 0 } = {},
): Agent {
  const load = {
    cpus: 1_000 * cpus,
    freeCpus: 1_000 * (cpus - used),
    mem: 0,
    freeMem: 0,
    freeGpus: 1_000 * gpus,
    tasks,
  };
  return { place: { agentId, region: "r", zone }, hasGpus: gpus > 0, load };
}

function loadsOf(agents: readonly Agent[], clusterTasks = 1_000): Loads {
  return new Loads(
    (id) => agents.find(({ place }) => place.agentId === id)?.load ?? expect.unreachable(),
    clusterTasks,
  );
}

test("a service's agents are ranked by GPUs, replicas in the zone, replicas on the agent, preference and load", () => {
  const best = [
    { ...agent("preferred", "a", { used: 7 }), isPreferred: true },
    agent("fullest", "a", { used: 5 }),
    agent("in use", "a", { used: 1 }),
    agent("small", "a", { cpus: 2 }),
    agent("large", "a"),
    agent("many tasks", "a", { used: 1, tasks: 16 }),
    agent("nearly full", "a", { used: 7 }),
    agent("neighbor", "b"),
    { ...agent("replica", "b"), isPreferred: true },
    { ...agent("gpus", "c", { gpus: 1 }), isPreferred: true },
  ];
  const workload = { needs: SERVICE, replicas: [agent("replica", "b").place], loads: loadsOf(best) };
  expect(ranked(best.toReversed(), workload)).toEqual(best);
});

test.each([
  [
    BATCH,
    [
      agent("nearly full", "a", { used: 7 }),
      agent("in use", "b", { used: 1 }),
      agent("small", "b", { cpus: 2 }),
    ],
  ],
  [
    GPU,
    [
      agent("one", "a", { gpus: 1 }),
      agent("in use", "a", { used: 1, gpus: 4 }),
      agent("empty", "a", { cpus: 2, gpus: 4 }),
    ],
  ],
])("batch tasks and tasks with GPUs take the best fit", (needs, best) => {
  expect(ranked(best.toReversed(), { needs, replicas: [], loads: loadsOf(best) })).toEqual(best);
});

test.each(["for", "forCertain"] as const)(
  "a shortlist gives each workload the agents that a ranking of all would: %s",
  async (method) => {
    const sizes = fc.record({
      cpus: fc.constantFrom(4, 8),
      used: fc.nat(4),
      gpus: fc.constantFrom(0, 0, 0, 4),
      zone: fc.constantFrom("a", "b"),
      isPreferred: fc.boolean(),
    });
    const work = fc.record({
      needs: fc.constantFrom(SERVICE, BATCH, GPU),
      count: fc.nat(6),
      replicas: fc.array(fc.nat(19), { maxLength: 9 }),
    });
    await fc.assert(
      fc.property(
        fc.array(sizes, { minLength: 1, maxLength: 20 }),
        fc.array(work),
        fc.nat(30),
        (specs, works, tasks) => {
          const agents = specs.map((spec, at) => ({
            ...agent(`a${at}`, spec.zone, spec),
            isPreferred: spec.isPreferred,
          }));
          const [withShortlist, withAll] = [true, false].map((isShort) => {
            const loads = loadsOf(agents, tasks);
            const shortlist = new Shortlist(agents, loads);
            const chosen: Agent[] = [];
            const fits = (each: Agent) =>
              chosen.filter((other) => other === each).length < each.load.freeCpus / 500;
            for (const { needs, count, replicas } of works) {
              const workload = { needs, replicas: replicas.flatMap((at) => agents[at]?.place ?? []), loads };
              const short = shortlist[method](workload, count, fits, ({ isPreferred }) => isPreferred);
              placeOnBest(isShort ? short : agents, workload, count, (each) => {
                if (!fits(each)) return "never";
                chosen.push(each);
                loads.count(each.place.agentId, needs.resources);
                return "placed";
              });
            }
            return chosen.map(({ place }) => place.agentId);
          });
          expect(withShortlist).toEqual(withAll);
        },
      ),
    );
  },
);

test("a shortlist examines only each zone's share of the replicas", () => {
  const agents = Array.from({ length: 500 }, (_, at) => agent(`a${at}`, `zone-${at % 5}`));
  const loads = loadsOf(agents);
  let examined = 0;
  new Shortlist(agents, loads).forCertain({ needs: SERVICE, replicas: [], loads }, 50, () => ++examined > 0);
  expect(examined).toBe(50);
});
