// Which instances a scale-down kills first.
import { expect, test } from "vitest";
import { inKillOrder } from "../../../../../src/frameworks/services/core/instances/kill-order.ts";
import { app } from "../placement/samples.ts";

const OLDEST = { killSelection: "OLDEST_FIRST" };
const on = (agentId: string, zone?: string) => ({
  place: { agentId, host: agentId, zone, region: "r", attributes: [] },
});
const checked = (...healths: (object | undefined)[]) => ({
  tasks: Object.fromEntries(healths.map((health, at) => [at, { health, hasImageCheck: true }])),
});

/** @param instances oldest first @returns their positions, first victim first */
function order(definition: object, instances: object[], staying: object[] = []): string {
  const spec = app(definition);
  const core = { state: { versions: new Map([["/web", new Map([["v1", spec]])]]) } };
  const all = instances.map((each, at) => ({
    id: `${at}`,
    since: at + 1,
    specId: "/web",
    specVersion: "v1",
    condition: "Running",
    tasks: {},
    ...each,
  }));
  const shuffled = [...all.slice(1), ...all.slice(0, 1)];
  return inKillOrder(core as never, spec, shuffled as never[], staying as never)
    .map(({ id }) => id)
    .join("");
}

test.each([{}, OLDEST])(
  "idle instances go first, then those that never were healthy, then the unhealthy: %j",
  (definition) => {
    const once = { firstSuccess: 1 };
    for (const never of [
      checked(once, undefined),
      checked({}),
      { ...checked(once), condition: "Unreachable" },
    ]) {
      const instances = [{ condition: "Scheduled" }, never, checked(once), {}];
      expect([order(definition, instances), order(definition, instances.toReversed())]).toEqual([
        "0123",
        "3210",
      ]);
    }
  },
);

test.each([
  ["by age", {}, [on("a"), on("b"), on("c")], [], "210"],
  ["from the fullest agent", {}, [on("a"), on("a"), on("b")], [], "120"],
  ["from the fullest zone", {}, [on("a", "x"), on("b", "x"), on("c", "y")], [], "120"],
  ["from the agent of a staying instance", {}, [on("a"), on("b")], [on("a")], "01"],
  ["from those without an agent", {}, [{}, {}, on("a")], [], "120"],
  [
    "by age alone with OLDEST_FIRST",
    { ...OLDEST, constraints: [["hostname", "MAX_PER", "2"]] },
    [on("a"), on("b"), on("b")],
    [],
    "012",
  ],
  [
    "from the largest group of GROUP_BY",
    { ...OLDEST, constraints: [["hostname", "GROUP_BY"]] },
    [on("a"), on("b"), on("b")],
    [],
    "102",
  ],
])("healthy instances are chosen %s", (_, definition, instances, staying, expected) => {
  expect(order(definition, instances, staying)).toBe(expected);
});
