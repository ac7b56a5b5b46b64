// What a state that is filtered for a member of the namespace `shop` shows of other namespaces.
import { expect, test } from "vitest";
import { serializeMeta } from "../../../src/placement/resources/metadata.ts";
import {
  findAnyFramework,
  frameworkAclObject,
  roleOfTask,
} from "../../../src/state/visibility/acl-objects.ts";
import { visibleRoleName, withoutHiddenNames } from "../../../src/state/visibility/hidden-roles.ts";
import { toMemberState } from "../../../src/state/visibility/member-state.ts";
import { canViewWork, unfilteredState, withOrigin } from "../../../src/state/visibility/unfiltered.ts";
import { scalars } from "../state/support/cluster.ts";

const mapOf = (entries: object) => new Map(Object.entries(entries));
const [SHOP, BANK] = [{ role: "shop" }, { role: "bank" }];
const setOf = (...ids: string[]) => new Map(ids.map((id) => [id, true]));
const reserved = (reservations: object[], more = {}) => ({
  ...scalars({ disk: 1 })[0],
  meta: serializeMeta({ reservations, ...more } as never),
});
const VOLUME = { disk: { persistence: { id: "v" } } };
const RESOURCES = [
  ...scalars({ cpus: 1 }),
  reserved([SHOP], VOLUME),
  reserved([{ ...SHOP, type: "DYNAMIC" }, BANK], VOLUME),
  reserved([BANK]),
];
const ANONYMOUS = [
  ...RESOURCES.slice(0, 2),
  ...["DYNAMIC", "STATIC"].map((type) => reserved([{ type, role: "(other)" }])),
];

const FRAMEWORK = {
  id: "f",
  spec: { name: "spark", user: "root", principal: null, roles: ["shop", "bank"], minimums: [SHOP, BANK] },
  suppressedRoles: ["bank", "shop"],
  offers: setOf("own", "other", "gone"),
  executors: mapOf({ p: mapOf({ own: SHOP, other: BANK }) }),
  tasks: mapOf({ running: { role: "shop/a" } }),
  unreachableTasks: mapOf({ lost: { role: "shop/b" } }),
  completedTasks: [{ id: "done", role: "shop/old" }, { id: "done", role: "shop/c" }, { id: "last" }],
};
const WHOLE = {
  frameworks: mapOf({ f: FRAMEWORK }),
  completedFrameworks: mapOf({ ended: { ...FRAMEWORK, spec: { roles: ["bank"] } } }),
  agents: mapOf({
    p: {
      spec: { hostname: "p", resources: RESOURCES },
      tasks: mapOf({ f: setOf("running", "lost", "hidden"), g: setOf("t") }),
    },
  }),
  namespaces: mapOf({ shop: {}, bank: {} }),
  allocator: { frameworks: setOf("f", "g") },
} as never;
const OFFERS = mapOf({
  own: { ...SHOP, frameworkId: "f" },
  other: { ...BANK, frameworkId: "f", agentId: "p" },
});
const member = () => toMemberState(WHOLE, OFFERS as never, (role) => role === "shop");

test("frameworks keep only the member's roles, and agents and offers keep only their amounts", () => {
  const { frameworks, completedFrameworks, agents, offers, namespaces } = member();
  const own = {
    suppressedRoles: ["shop"],
    offers: setOf("own"),
    executors: mapOf({ p: mapOf({ own: SHOP }) }),
  };
  expect(frameworks).toEqual(
    mapOf({ f: { ...FRAMEWORK, ...own, spec: { ...FRAMEWORK.spec, roles: ["shop"], minimums: [SHOP] } } }),
  );
  expect(completedFrameworks).toEqual(
    mapOf({ ended: { ...FRAMEWORK, ...own, spec: { roles: [], minimums: [] } } }),
  );
  expect(agents).toEqual(
    mapOf({
      p: { spec: { hostname: "p", resources: ANONYMOUS }, tasks: mapOf({ f: setOf("running", "lost") }) },
    }),
  );
  expect([...offers.values()]).toEqual([
    OFFERS.get("own"),
    { role: "(other)", frameworkId: "(other)", agentId: "p" },
  ]);
  expect([...namespaces.keys()]).toEqual(["shop"]);
});

const OTHER = "(other)";

test.each<[object, object]>([
  [
    {
      role: "bank",
      limitedRole: "shop",
      roles: ["shop", "bank"],
      roleName: "bank",
      name: "bank",
      count: 1,
      none: null,
    },
    { role: OTHER, roles: ["shop", OTHER] },
  ],
  [
    { a: "f", b: "g", frameworkId: "gone", ownFrameworkId: "ended", frameworkIds: "gone" },
    { b: OTHER, frameworkId: OTHER },
  ],
  [{ weightedShare: 1, name: "bank", note: "bank" }, { name: OTHER }],
  [{ resources: RESOURCES, others: [{ meta: 1 }], empty: [] }, { resources: ANONYMOUS }],
  [
    { reasons: [SHOP, BANK, { role: 1 }, null], own: [BANK], parts: [BANK] },
    { reasons: [SHOP, { role: 1 }, null], own: [], parts: [] },
  ],
  [{ all: [BANK, { ...BANK, levels: [] }] }, { all: [{ role: OTHER }] }],
])("a report loses the names of other namespaces wherever they are: case %#", (report, changes) => {
  expect(withoutHiddenNames(member(), report)).toEqual({ ...report, ...changes });
  expect(withoutHiddenNames(WHOLE, report)).toBe(report);
});

test("a role's name is hidden only from a member, and work only by a filtered state", () => {
  expect([
    visibleRoleName(member(), "shop"),
    visibleRoleName(member(), "bank"),
    visibleRoleName(WHOLE, "bank"),
  ]).toEqual(["shop", OTHER, "bank"]);
  const filtered = withOrigin(member(), { state: WHOLE, canViewWork: ({ role }) => role === "shop" });
  expect(
    [filtered, WHOLE].map((state) => [
      unfilteredState(state) === WHOLE,
      ...[SHOP, BANK].map((work) => canViewWork(state, work as never)),
    ]),
  ).toEqual([
    [true, true, false],
    [true, true, true],
  ]);
});

test("ACLs apply to ended frameworks and tasks too", () => {
  const framework = findAnyFramework(WHOLE, "f");
  expect(["running", "lost", "done", "unknown"].map((id) => roleOfTask(framework, id))).toEqual([
    "shop/a",
    "shop/b",
    "shop/c",
    undefined,
  ]);
  expect([
    findAnyFramework(WHOLE, "ended")?.spec.roles,
    roleOfTask(findAnyFramework(WHOLE, "x"), "running"),
  ]).toEqual([["bank"], undefined]);
  const owned = { id: "f", spec: { ...FRAMEWORK.spec, principal: "ci", roles: ["shop/a"] } };
  expect([FRAMEWORK, owned].map((each) => frameworkAclObject(each as never))).toStrictEqual([
    { id: "f", user: "root" },
    { id: "f", user: "root", principal: "ci", namespace: "shop" },
  ]);
});
