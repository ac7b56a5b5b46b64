import { describe, expect, it } from "vitest";
import { ConstraintCache } from "../../../src/allocator/constraints/cache.ts";
import type { AgentId } from "../../../src/kernel/ids.ts";
import { findConstraintFailures, satisfies } from "../../../src/placement/constraints/evaluate.ts";
import { COMPILED_REGEXES_MAX } from "../../../src/placement/constraints/limits.ts";
import type {
  AgentProperties,
  AttributeConstraint,
  Predicate,
  RoleConstraints,
  Selector,
} from "../../../src/placement/constraints/model.ts";
import { DEFAULT_REGEX_LIMITS, RegexCache, validateRegex } from "../../../src/placement/constraints/regex.ts";
import { fc } from "../../support/seeded.ts";
import { agent } from "../allocator/helpers.ts";

const agentProperties = (
  attributes: Record<string, string | null>,
  overrides: Partial<AgentProperties> = {},
): AgentProperties => ({
  hostname: "node-1.example.com",
  region: null,
  zone: null,
  attributes: Object.entries(attributes).map(([name, text]) => ({ name, text })),
  ...overrides,
});
const rack: Selector = { kind: "attribute", name: "rack" };
const singleConstraint = (predicate: Predicate, selector: Selector = rack): RoleConstraints => [
  [{ selector, predicate }],
];
const { matches } = new RegexCache();

/** [predicate, text "r1", text "r2", non-text, missing], as in Mesos' tests. */
const TABLE: readonly (readonly [Predicate, boolean, boolean, boolean, boolean])[] = [
  [{ kind: "exists" }, true, true, true, false],
  [{ kind: "not-exists" }, false, false, false, true],
  [{ kind: "text-equals", value: "r1" }, true, false, true, false],
  [{ kind: "text-not-equals", value: "r1" }, false, true, true, true],
  [{ kind: "text-matches", regex: "[a-s]1+" }, true, false, true, false],
  [{ kind: "text-not-matches", regex: "[a-s]1+" }, false, true, true, true],
];

describe("a constraint", () => {
  it.each(TABLE)("$kind", (predicate, first, second, notText, missing) => {
    const agents = [
      agentProperties({ rack: "r1" }),
      agentProperties({ rack: "r2" }),
      agentProperties({ rack: null }),
      agentProperties({ other: "r1" }),
    ];
    expect(agents.map((each) => satisfies(singleConstraint(predicate), each, matches))).toEqual([
      first,
      second,
      notText,
      missing,
    ]);
  });

  it("uses the first attribute with a given name", () => {
    const twice: AgentProperties = {
      ...agentProperties({}),
      attributes: [
        { name: "rack", text: "r1" },
        { name: "rack", text: "r2" },
      ],
    };
    expect(satisfies(singleConstraint({ kind: "text-equals", value: "r1" }), twice, matches)).toBe(true);
    expect(satisfies(singleConstraint({ kind: "text-equals", value: "r2" }), twice, matches)).toBe(false);
  });

  it("selects the hostname, and the region and zone of an optional fault domain", () => {
    const inZone = agentProperties({}, { region: "eu", zone: "eu-1" });
    expect(
      satisfies(
        singleConstraint({ kind: "text-matches", regex: "node-.*" }, { kind: "hostname" }),
        inZone,
        matches,
      ),
    ).toBe(true);
    expect(
      satisfies(singleConstraint({ kind: "text-equals", value: "eu" }, { kind: "region" }), inZone, matches),
    ).toBe(true);
    expect(
      satisfies(singleConstraint({ kind: "text-equals", value: "eu" }, { kind: "zone" }), inZone, matches),
    ).toBe(false);
    expect(
      satisfies(singleConstraint({ kind: "exists" }, { kind: "region" }), agentProperties({}), matches),
    ).toBe(false);
    expect(
      satisfies(
        singleConstraint({ kind: "text-not-equals", value: "x" }, { kind: "zone" }),
        agentProperties({}),
        matches,
      ),
    ).toBe(true);
  });

  it("fails for an invalid regex, even when negated", () => {
    for (const kind of ["text-matches", "text-not-matches"] as const) {
      expect(
        satisfies(singleConstraint({ kind, regex: "[a" }), agentProperties({ rack: "a" }), matches),
      ).toBe(false);
    }
  });
});

describe("constraint groups", () => {
  const foo: AttributeConstraint = {
    selector: { kind: "attribute", name: "foo" },
    predicate: { kind: "exists" },
  };
  const bar: AttributeConstraint = {
    selector: { kind: "attribute", name: "bar" },
    predicate: { kind: "text-equals", value: "b" },
  };

  it("use AND within a group and OR between groups", () => {
    expect(satisfies([[foo, bar]], agentProperties({ foo: "1" }), matches)).toBe(false);
    expect(satisfies([[foo, bar]], agentProperties({ foo: "1", bar: "b" }), matches)).toBe(true);
    expect(satisfies([[foo], [bar]], agentProperties({ bar: "b" }), matches)).toBe(true);
    expect(satisfies([[foo], [bar]], agentProperties({}), matches)).toBe(false);
  });

  it("report each group's first failing constraint and the agent's value", () => {
    expect(
      findConstraintFailures([[foo, bar], [bar]], agentProperties({ foo: "1", bar: "c" }), matches),
    ).toEqual([
      { constraint: bar, value: { kind: "text", text: "c" } },
      { constraint: bar, value: { kind: "text", text: "c" } },
    ]);
    expect(findConstraintFailures([[foo, bar]], agentProperties({}), matches)).toEqual([
      { constraint: foo, value: { kind: "missing" } },
    ]);
    expect(findConstraintFailures([[foo], [bar]], agentProperties({ bar: "b" }), matches)).toEqual([]);
  });
});

describe("a regular expression", () => {
  it("matches whole texts only", () => {
    expect(matches("b+", "abb")).toBe(false);
    expect(matches("b+|abb", "abb")).toBe(true);
    expect(matches("^abb$", "abb")).toBe(true);
    expect(matches("a.", "a\n")).toBe(false);
  });

  /** Examples and error messages from Mesos. */
  it.each([
    ["(a+){10}", null],
    ["192.168.(1[0-9]|3[4-7]|[1-9]|4[2-9]|[1-4][0-9]|5[3-8]|20[4-7]|53[0-5]).1", null],
    [
      "(a+){50}",
      "Regex '(a+){50}' is too complex: program size of 152 is larger than maximum of 100 allowed",
    ],
    ["(a+){500}", "Failed to construct regex from pattern '(a+){500}': pattern too large - compile failed"],
    ["[a-d", "Failed to construct regex from pattern '[a-d': missing ]: [a-d"],
    ["(a", "Failed to construct regex from pattern '(a': missing ): (a"],
    ["*a", "Failed to construct regex from pattern '*a': no argument for repetition operator: *"],
    ["a**", "Failed to construct regex from pattern 'a**': bad repetition operator: **"],
    ["a{2000}", "Failed to construct regex from pattern 'a{2000}': invalid repetition size: {2000}"],
    ["(?=a)", "Failed to construct regex from pattern '(?=a)': invalid perl operator: (?="],
    ["\\", "Failed to construct regex from pattern '\\': trailing \\"],
    ["\\8", "Failed to construct regex from pattern '\\8': invalid escape sequence: \\8"],
  ])("%s", (regex, expectedError) => {
    expect(validateRegex(regex, DEFAULT_REGEX_LIMITS)).toBe(expectedError);
  });

  it("is subject to the operator's size limits", () => {
    expect(validateRegex("(a+){50}", { memoryBytes: 1_000_000, programSize: 152 })).toBeNull();
    expect(validateRegex("abc", { memoryBytes: 100, programSize: 100 })).toContain("pattern too large");
    expect(validateRegex("a".repeat(513), { memoryBytes: 1e9, programSize: 1e9 })).toContain("too large");
  });

  it("agrees with JavaScript's engine on simple expressions", async () => {
    const atom = fc.constantFrom("a", "b", "[ab]", "[^a]", ".", "(a|bb)", "a?", "b*", "(ab)+", "\\w", "a{2}");
    const text = fc.string({ unit: fc.constantFrom("a", "b", "c"), maxLength: 8 });
    await fc.assert(
      fc.property(fc.array(atom, { minLength: 1, maxLength: 5 }), text, (atoms, value) => {
        const regex = atoms.join("");
        expect(matches(regex, value)).toBe(new RegExp(`^(?:${regex})$`, "u").test(value));
      }),
    );
  });

  it("matches in linear time", () => {
    expect(matches("(x+x+)+y", "x".repeat(50_000))).toBe(false);
  });

  it("is compiled once and stored in a bounded cache", () => {
    const cache = new RegexCache();
    for (let number = 0; number < COMPILED_REGEXES_MAX + 10; number++) {
      expect(cache.matches(`a{${number}}`, "a".repeat(number))).toBe(true);
    }
    expect(cache.size).toBe(COMPILED_REGEXES_MAX);
    for (let time = 0; time < 1_000; time++) expect(cache.matches("b|c", "c")).toBe(true);
  });
});

describe("the constraint cache", () => {
  const constraints = singleConstraint({ kind: "text-equals", value: "r1" });
  const createAgents = (size: number) =>
    new Map(Array.from({ length: size }, (_, number) => [agent(number), true]));
  const inRacks = (count: number) => {
    const all = Array.from({ length: count }, (_, number) => agentProperties({ rack: `r${number}` }));
    return (agentId: AgentId) => all[numberOf(agentId) % count] ?? agentProperties({});
  };
  const numberOf = (agentId: AgentId) => Number(/\d+$/.exec(agentId)?.[0]);

  it("evaluates each pair of constraints and agent once", () => {
    const cache = new ConstraintCache();
    const [agents, propertiesOf] = [createAgents(200), inRacks(4)];
    for (let cycle = 0; cycle < 3; cycle++) {
      cache.startCycle(agents, propertiesOf, [constraints]);
      for (const agentId of agents.keys()) {
        const excluded = cache.excludes(constraints, cache.slotOf(agentId, propertiesOf(agentId)));
        expect(excluded).toBe(numberOf(agentId) % 4 !== 1);
      }
    }
    expect(cache.evaluations).toBe(200);
    const equal = singleConstraint({ kind: "text-equals", value: "r1" });
    expect(cache.excludes(equal, cache.slotOf(agent(1), propertiesOf(agent(1))))).toBe(false);
    expect(cache.evaluations).toBe(200);
  });

  it("reevaluates only when the agent's properties or the constraints change", () => {
    const cache = new ConstraintCache();
    cache.startCycle(createAgents(1), () => agentProperties({ rack: "r1" }), [constraints]);
    expect(cache.excludes(constraints, cache.slotOf(agent(0), agentProperties({ rack: "r1" })))).toBe(false);
    expect(cache.excludes(constraints, cache.slotOf(agent(0), agentProperties({ rack: "r1" })))).toBe(false);
    expect(cache.evaluations).toBe(1);
    expect(cache.excludes(constraints, cache.slotOf(agent(0), agentProperties({ rack: "r2" })))).toBe(true);
    const others = singleConstraint({ kind: "text-equals", value: "r2" });
    expect(cache.excludes(others, cache.slotOf(agent(0), agentProperties({ rack: "r2" })))).toBe(false);
    expect(cache.evaluations).toBe(3);
  });

  it("stays within its memory limit and is correct with a limit of zero", () => {
    const all = Array.from({ length: 10 }, (_, at) =>
      singleConstraint({ kind: "text-equals", value: `r${at}` }),
    );
    const [agents, propertiesOf] = [createAgents(100), inRacks(10)];
    for (const bytesMax of [0, 128, 1_000]) {
      const cache = new ConstraintCache({ bytesMax });
      for (let cycle = 0; cycle < 2; cycle++) {
        cache.startCycle(agents, propertiesOf, all);
        for (const agentId of agents.keys()) {
          const slot = cache.slotOf(agentId, propertiesOf(agentId));
          for (const [at, each] of all.entries()) {
            expect(cache.excludes(each, slot)).toBe(at !== numberOf(agentId) % 10);
          }
        }
        expect(cache.bytes).toBeLessThanOrEqual(bytesMax);
      }
    }
  });

  it("evicts unused constraints and removed agents", () => {
    const cache = new ConstraintCache({ bytesMax: 64 });
    const others = singleConstraint({ kind: "exists" });
    const propertiesOf = inRacks(1);
    for (const each of [constraints, others, others]) {
      cache.startCycle(createAgents(1), propertiesOf, [each]);
      cache.excludes(each, cache.slotOf(agent(0), propertiesOf(agent(0))));
    }
    expect(cache.evaluations).toBe(2);
    for (let number = 1; number < 100; number++) cache.slotOf(agent(number), propertiesOf(agent(number)));
    cache.startCycle(createAgents(1), propertiesOf, [others]);
    expect(cache.bytes).toBe(0);
  });

  it("spreads expensive evaluation over several cycles and excludes unevaluated agents", () => {
    const cache = new ConstraintCache({ workMax: 30 });
    const [agents, propertiesOf] = [createAgents(100), inRacks(2)];
    const notInR1 = singleConstraint({ kind: "text-not-equals", value: "r1" });
    const excluded: number[] = [];
    for (let cycle = 0; cycle < 5; cycle++) {
      cache.startCycle(agents, propertiesOf, [notInR1]);
      const slots = [...agents.keys()].map((agentId) => cache.slotOf(agentId, propertiesOf(agentId)));
      excluded.push(slots.filter((slot) => cache.excludes(notInR1, slot)).length);
      expect(cache.isBehind).toBe(cycle < 3);
    }
    expect(excluded).toEqual([85, 70, 55, 50, 50]);
    expect(cache.evaluations).toBe(100);
  });
});

it("the cache does not read the agents of an earlier cycle, even if that cycle needed no slot", () => {
  const [cache, read] = [new ConstraintCache(), [] as string[]];
  const [earlier, current] = ["earlier", "current"] as AgentId[] as [AgentId, AgentId];
  const propertiesOf = (agentId: AgentId) => {
    read.push(agentId);
    return agentProperties({});
  };
  cache.startCycle(new Map([[earlier, null]]), propertiesOf, [singleConstraint({ kind: "exists" })]);
  cache.startCycle(new Map([[current, null]]), propertiesOf, []);
  cache.slotOf(current, agentProperties({}));
  expect(read).toEqual([]);
});
