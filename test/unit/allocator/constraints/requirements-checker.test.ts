// Framework requirements exclude agents. Tested with examples, and against the reference allocator with naive
// evaluation over random histories.

import { describe, expect, it } from "vitest";
import {
  type AgentProperties,
  type AllocateOptions,
  type AllocatorState,
  addFilter,
  allocate,
  ConstraintCache,
  createAllocatorState,
  explain,
  formatResources,
  type MinAllocatable,
  type Predicate,
  type Requirements,
  type RoleConstraints,
  type Selector,
  scalarOf,
  setAgentRemote,
} from "../../../../src/allocator/index.ts";
import { fc } from "../../../support/seeded.ts";
import { someOf } from "../../../support/thorough.ts";
import { agent, at, cluster, formatAllocation, framework, res, role, subscribe } from "../helpers.ts";
import { apply, arbitraryStep, ROLES, type Step } from "../random-history.ts";
import { emptyModel, type Offer, referenceCycle } from "../reference.ts";

const rack = { kind: "attribute", name: "rack" } as const;
const inRack = (value: string): RoleConstraints => [
  [{ selector: rack, predicate: { kind: "text-equals", value } }],
];
const requirementsWith = (
  constraints: RoleConstraints | null,
  minimum: MinAllocatable | null = null,
): Requirements => ({
  constraints,
  minimum,
});

/** @param requirements keyed by `framework role` */
function options(
  requirements: Readonly<Record<string, Requirements>>,
  racks: Readonly<Record<string, string>> = {},
  cache?: ConstraintCache,
): AllocateOptions {
  const properties = Object.fromEntries(
    Object.entries(racks).map(([agentId, text]): [string, AgentProperties] => [
      agentId,
      { hostname: agentId, region: null, zone: null, attributes: [{ name: "rack", text }] },
    ]),
  );
  const noProperties = { hostname: "", region: null, zone: null, attributes: [] };
  return {
    requirements: {
      requirementsOf: (frameworkId, name) => requirements[`${frameworkId} ${name}`] ?? null,
      propertiesOf: (agentId) => properties[agentId] ?? noProperties,
      ...(cache === undefined ? {} : { cache }),
    },
  };
}

const offers = (state: AllocatorState, allocateOptions: AllocateOptions): string[] =>
  allocate(state, at(0), allocateOptions).map(formatAllocation);
const RACKS = { "c-S0": "r1", "c-S1": "r2", "c-S2": "r1" };
const small = "cpus:1;mem:64";

describe("offer constraints", () => {
  it("exclude an agent only for that framework and role", () => {
    const state = cluster([small, small, small], ["a b", "b"]);
    const requirements = {
      "c-0001 a": requirementsWith(inRack("r2")),
      "c-0001 b": requirementsWith(inRack("none")),
    };
    expect(offers(state, options(requirements, RACKS))).toEqual([
      "c-S0 c-0002 b: cpus:1; mem:64",
      "c-S1 c-0001 a: cpus:1; mem:64",
      "c-S2 c-0002 b: cpus:1; mem:64",
    ]);
  });

  it("leave an agent unoffered if constraints, filters and the GPU capability exclude every framework", () => {
    const state = cluster([small, "cpus:1;gpus:1", small], []);
    subscribe(state, 1, "a", { gpu: true });
    subscribe(state, 2, "a");
    addFilter(state, framework(2), role("a"), agent(0), res(small), at(99));
    const requirements = { "c-0001 a": requirementsWith(inRack("r9")) };
    expect(offers(state, options(requirements, RACKS))).toEqual(["c-S2 c-0002 a: cpus:1; mem:64"]);
    expect(skippedAgents(state, options(requirements, RACKS))).toEqual({
      "c-S0": "all-refused",
      "c-S1": "all-excluded",
    });
  });

  it("of frameworks that are ineligible for a remote agent do not block eligible ones", () => {
    const state = cluster([small], ["a", "a"]);
    subscribe(state, 3, "a", { regionAware: true });
    setAgentRemote(state, agent(0), true);
    const requirements = {
      "c-0001 a": requirementsWith(inRack("r9")),
      "c-0002 a": requirementsWith(inRack("r8")),
      "c-0003 a": requirementsWith(inRack("r1")),
    };
    const cache = new ConstraintCache();
    expect(offers(state, options(requirements, RACKS, cache))).toEqual(["c-S0 c-0003 a: cpus:1; mem:64"]);
    setAgentRemote(state, agent(0), false);
    expect(
      offers(state, options({ ...requirements, "c-0002 a": requirementsWith(inRack("r1")) }, RACKS, cache)),
    ).toEqual(["c-S0 c-0002 a: cpus:1; mem:64"]);
  });

  it("are not reevaluated while nothing changes", () => {
    const state = cluster([small, small, small], ["a", "b"]);
    const cache = new ConstraintCache();
    const requirements = {
      "c-0001 a": requirementsWith(inRack("r9")),
      "c-0002 b": requirementsWith(inRack("r8")),
    };
    const same = options(requirements, RACKS, cache);
    expect(offers(state, same)).toEqual([]);
    expect(cache.evaluations).toBe(6);
    expect(offers(state, same)).toEqual([]);
    expect(cache.evaluations).toBe(6);
    expect(offers(state, options(requirements, { ...RACKS, "c-S2": "r8" }, cache))).toHaveLength(1);
    expect(cache.evaluations).toBe(8);
    const others = { ...requirements, "c-0001 a": requirementsWith(inRack("r2")) };
    expect(offers(state, options(others, { ...RACKS, "c-S2": "r8" }, cache))).toHaveLength(2);
    expect(cache.evaluations).toBe(11);
  });
});

describe("a role's minimum allocatable resources", () => {
  const withMinimum = (minimum: MinAllocatable) => ({ "c-0001 a": requirementsWith(null, minimum) });

  it("exclude offers that contain none of the alternatives", () => {
    const state = cluster(["cpus:4;mem:8", "cpus:1;mem:64", "cpus:1;mem:8"], ["a"]);
    expect(offers(state, options(withMinimum([{ cpus: 2_000 }, { mem: 64_000 }])))).toEqual([
      "c-S0 c-0001 a: cpus:4; mem:8",
      "c-S1 c-0001 a: cpus:1; mem:64",
    ]);
    expect(offers(state, options(withMinimum([{ cpus: 2_000, mem: 9_000 }])))).toEqual([]);
  });

  it("override the cluster-wide minimum, even when lower or empty", () => {
    const state = cluster(["disk:5", small], ["a", "b"]);
    expect(offers(state, options({}))).toEqual(["c-S1 c-0001 a: cpus:1; mem:64"]);
    expect(offers(state, options(withMinimum([{ disk: 1_000 }])))).toEqual([
      "c-S0 c-0001 a: disk:5",
      "c-S1 c-0002 b: cpus:1; mem:64",
    ]);
    expect(offers(state, options(withMinimum([])))).toEqual([
      "c-S0 c-0001 a: disk:5",
      "c-S1 c-0002 b: cpus:1; mem:64",
    ]);
  });
});

describe("explain", () => {
  it("reports the failing constraint and the agent's value", () => {
    const state = cluster([small, small], ["a", "b"]);
    const allocateOptions = options({ "c-0001 a": requirementsWith(inRack("r2")) }, RACKS);
    const [first, second] = explain(state, at(0), framework(1), [], allocateOptions).agents;
    expect(first?.verdict).toEqual({
      kind: "refused",
      reasons: [
        {
          role: "a",
          reason: {
            kind: "constraint",
            failures: [
              {
                constraint: { selector: rack, predicate: { kind: "text-equals", value: "r2" } },
                value: { kind: "text", text: "r1" },
              },
            ],
          },
        },
      ],
    });
    expect(second?.verdict.kind).toBe("offered");
  });

  it("reports the shortfall for each alternative of a minimum", () => {
    const state = cluster([small], ["a", "b"]);
    const minimum = [{ cpus: 3_000, mem: 1_000 }, { disk: 5 }];
    const allocateOptions = options({ "c-0001 a": requirementsWith(null, minimum) });
    expect(explain(state, at(0), framework(1), [], allocateOptions).agents[0]?.verdict).toMatchObject({
      reasons: [{ role: "a", reason: { kind: "minimum", minimum, lacks: [{ cpus: 2_000 }, { disk: 5 }] } }],
    });
  });

  it("reports the framework's own unmet requirements for an agent that is skipped for all", () => {
    const state = cluster([small], ["a"]);
    const excluded = options({ "c-0001 a": requirementsWith(inRack("r2")) });
    expect(explain(state, at(0), framework(1), [], excluded).agents[0]?.verdict).toMatchObject({
      kind: "closed",
      reason: { kind: "all-excluded" },
      own: [{ role: "a", reason: { kind: "constraint", failures: [{ value: { kind: "missing" } }] } }],
    });
    const tooSmall = options({ "c-0001 a": requirementsWith(null, [{ cpus: 9_000 }]) });
    expect(explain(state, at(0), framework(1), [], tooSmall).agents[0]?.verdict).toMatchObject({
      kind: "closed",
      reason: { kind: "below-minimum" },
      own: [{ role: "a", reason: { kind: "minimum", lacks: [{ cpus: 8_000 }] } }],
    });
  });
});

function skippedAgents(state: AllocatorState, allocateOptions: AllocateOptions): Record<string, string> {
  const skipped = explain(state, at(0), framework(1), [], allocateOptions).agents.flatMap(
    ({ agentId, verdict }) => (verdict.kind === "closed" ? [[agentId, verdict.reason.kind]] : []),
  );
  return Object.fromEntries(skipped);
}

const text = fc.constantFrom("a", "b", "ab");
const selector: fc.Arbitrary<Selector> = fc.constantFrom(
  { kind: "attribute", name: "x" },
  { kind: "attribute", name: "y" },
  { kind: "hostname" },
  { kind: "region" },
);
const regex = fc.constantFrom("a", "[ab]", "a?b", "b+", "(a|b)*");
const predicate: fc.Arbitrary<Predicate> = fc.oneof(
  fc.constant({ kind: "exists" as const }),
  fc.constant({ kind: "not-exists" as const }),
  fc.record({ kind: fc.constant("text-equals" as const), value: text }),
  fc.record({ kind: fc.constant("text-not-equals" as const), value: text }),
  fc.record({ kind: fc.constant("text-matches" as const), regex }),
  fc.record({ kind: fc.constant("text-not-matches" as const), regex }),
);
const constraints: fc.Arbitrary<RoleConstraints> = fc.array(
  fc.array(fc.record({ selector, predicate }), { minLength: 1, maxLength: 2 }),
  { minLength: 1, maxLength: 2 },
);
const agentProperties: fc.Arbitrary<AgentProperties> = fc.record({
  hostname: text,
  region: fc.option(text),
  zone: fc.constant(null),
  attributes: fc.array(fc.record({ name: fc.constantFrom("x", "y"), text: fc.option(text) }), {
    maxLength: 3,
  }),
});
const minimum: fc.Arbitrary<MinAllocatable> = fc.array(
  fc.dictionary(fc.constantFrom("cpus", "mem"), fc.integer({ min: 0, max: 9_000 }), { minKeys: 1 }),
  { maxLength: 2 },
);

type RequirementsStep =
  | { readonly kind: "properties"; readonly agent: number; readonly properties: AgentProperties }
  | {
      readonly kind: "requirements";
      readonly framework: number;
      readonly role: string;
      readonly requirements: Requirements | null;
    };
const requirementsStep: fc.Arbitrary<RequirementsStep> = fc.oneof(
  fc.record({
    kind: fc.constant("properties" as const),
    agent: fc.nat({ max: 6 }),
    properties: agentProperties,
  }),
  fc.record({
    kind: fc.constant("requirements" as const),
    framework: fc.nat({ max: 5 }),
    role: fc.constantFrom(...ROLES),
    requirements: fc.option(fc.record({ constraints: fc.option(constraints), minimum: fc.option(minimum) })),
  }),
);
const steps = fc.array(
  fc.oneof({ weight: 3, arbitrary: arbitraryStep }, { weight: 2, arbitrary: requirementsStep }),
  {
    minLength: 1,
    maxLength: 50,
  },
);

interface RequirementsModel {
  readonly requirements: Map<string, Requirements>;
  readonly properties: Map<number, AgentProperties>;
}
const UNKNOWN: AgentProperties = { hostname: "", region: null, zone: null, attributes: [] };
const CLUSTER_MINIMUM: MinAllocatable = [{ cpus: 500 }];

/** A naive implementation of the requirement semantics, using JavaScript's regex engine. */
function naiveAccepts({ requirements, properties }: RequirementsModel, offer: Offer): boolean {
  const roleRequirements = requirements.get(`${offer.framework} ${offer.role}`);
  const effectiveMinimum = roleRequirements?.minimum ?? CLUSTER_MINIMUM;
  const enough = effectiveMinimum.some((set) =>
    Object.entries(set).every(([name, millis]) => scalarOf(offer.resources, name) >= millis),
  );
  if (offer.resources.length === 0 || (effectiveMinimum.length > 0 && !enough)) return false;
  const known = properties.get(offer.agent) ?? UNKNOWN;
  return (
    roleRequirements?.constraints?.some((group) => group.every((entry) => naiveHolds(entry, known))) ?? true
  );
}

function naiveHolds(entry: RoleConstraints[number][number], properties: AgentProperties): boolean {
  const { selector, predicate } = entry;
  const values =
    selector.kind === "attribute"
      ? properties.attributes.filter(({ name }) => name === selector.name).slice(0, 1)
      : [{ text: properties[selector.kind] }].filter((each) => each.text !== null);
  const exists = values.length > 0;
  const [value] = values.map((each) => each.text);
  if (predicate.kind === "exists" || predicate.kind === "not-exists")
    return exists === (predicate.kind === "exists");
  const negative = predicate.kind.includes("not");
  if (!exists) return negative;
  if (value === null || value === undefined) return true;
  const same =
    "regex" in predicate ? new RegExp(`^(?:${predicate.regex})$`).test(value) : predicate.value === value;
  return same !== negative;
}

describe("over random histories", () => {
  it.each([0, 64, 1_000_000])("offers match the reference with a cache of %i bytes", async (bytes) => {
    await fc.assert(
      fc.property(steps, (all) => {
        const [state, model] = [createAllocatorState(), emptyModel()];
        const world = { now: 0, nextAgent: 0, nextFramework: 0 };
        const requirementsModel: RequirementsModel = { requirements: new Map(), properties: new Map() };
        const cache = new ConstraintCache({ bytesMax: bytes });
        const initialSteps = ["agent", "framework", "agent", "framework", "agent"].map(
          (kind) => ({ kind }) as Step,
        );
        for (const step of [...initialSteps, ...all]) {
          if (step.kind === "properties") requirementsModel.properties.set(step.agent, step.properties);
          else if (step.kind === "requirements") {
            if (step.requirements === null)
              requirementsModel.requirements.delete(`${step.framework} ${step.role}`);
            else requirementsModel.requirements.set(`${step.framework} ${step.role}`, step.requirements);
          } else apply(state, model, world, step);
          const accepts = (offer: Offer) => naiveAccepts(requirementsModel, offer);
          const expected = referenceCycle(model, world.now, 0, accepts).map(
            (offer) =>
              `${agent(offer.agent)} ${framework(offer.framework)} ${offer.role}: ${formatResources(offer.resources)}`,
          );
          const allocateOptions = sourceOf(requirementsModel, cache);
          expect(allocate(state, at(world.now), allocateOptions).map(formatAllocation)).toEqual(expected);
          const evaluations = cache.evaluations;
          expect(allocate(state, at(world.now), allocateOptions).map(formatAllocation)).toEqual(expected);
          if (bytes === 1_000_000) expect(cache.evaluations).toBe(evaluations);
        }
      }),
      { numRuns: someOf(150) },
    );
  });
});

function sourceOf({ requirements, properties }: RequirementsModel, cache: ConstraintCache): AllocateOptions {
  const numberOf = (id: string): number => Number(/\d+$/.exec(id)?.[0]);
  return {
    minimum: CLUSTER_MINIMUM,
    requirements: {
      requirementsOf: (frameworkId, name) => requirements.get(`${numberOf(frameworkId)} ${name}`) ?? null,
      propertiesOf: (agentId) => properties.get(numberOf(agentId)) ?? UNKNOWN,
      cache,
    },
  };
}
