// Group updates: replacement of subtrees, id conflicts, dependency cycles and roles.
import { describe, expect, test } from "vitest";
import { createGroup, patchGroup, remove } from "../../../../../src/frameworks/services/definitions/index.ts";
import { noHistory, Requests, sleep } from "./samples.ts";

const pod = { containers: [{ name: "c", resources: { cpus: 1, mem: 32 } }] };

function idsOf({ desired }: Requests) {
  return { specs: [...desired.specs.keys()].sort(), groups: [...desired.groups.keys()].sort() };
}

test("flattens a tree into apps with absolute ids and dependencies", () => {
  const requests = new Requests();
  const db = { id: "db", ...sleep };
  const web = { id: "web", ...sleep, dependencies: ["../data/db", "/x"] };
  const groups = [
    { id: "data", apps: [db] },
    { id: "front", apps: [web], dependencies: ["data"] },
  ];
  expect(requests.putGroup("/shop", { groups })).toBeUndefined();
  expect(idsOf(requests)).toEqual({
    specs: ["/shop/data/db", "/shop/front/web"],
    groups: ["/", "/shop", "/shop/data", "/shop/front"],
  });
  expect(requests.app("/shop/front/web")?.dependencies).toEqual(["/shop/data/db", "/x"]);
});

test("deletes apps and groups that a list omits, but not pods, and changes nothing without a list", () => {
  const requests = new Requests();
  requests.putGroup("/g", {
    apps: [
      { id: "a", ...sleep },
      { id: "b", ...sleep },
    ],
    groups: [{ id: "c" }],
  });
  requests.postPod({ id: "/g/p", ...pod });
  requests.putGroup("/g", { apps: [{ id: "b", ...sleep }] });
  expect(idsOf(requests)).toEqual({ specs: ["/g/b", "/g/p"], groups: ["/", "/g", "/g/c"] });
  requests.putGroup("/g", { groups: [] });
  expect(idsOf(requests)).toEqual({ specs: ["/g/b", "/g/p"], groups: ["/", "/g"] });
});

test("scales, deletes and rolls back an entire group", () => {
  const requests = new Requests();
  requests.putGroup("/g", {
    apps: [{ id: "a", ...sleep, instances: 3 }],
    groups: [{ id: "h", apps: [{ id: "b", ...sleep }] }],
  });
  const earlier = requests.desired;
  requests.putGroup("/g", { scaleBy: 1.5 });
  expect([requests.app("/g/a")?.instances, requests.app("/g/h/b")?.instances]).toEqual([5, 2]);
  requests.apply({ ok: true, value: remove("group", "/g") });
  expect(idsOf(requests)).toEqual({ specs: [], groups: ["/"] });
  const version = "2026-01-01T00:00:01.000Z";
  requests.putGroup(
    "/g",
    { version },
    { ...noHistory, desiredState: (at) => (at === version ? earlier : undefined) },
  );
  expect(requests.app("/g/a")?.instances).toBe(3);
  expect(requests.putGroup("/g", { version, scaleBy: 2 })?.details).toHaveLength(2);
});

describe("id conflicts are rejected", () => {
  test("between a group and an app, unless the group is empty", () => {
    const requests = new Requests();
    requests.putGroup("/g", {});
    expect(requests.post({ id: "/g", ...sleep })).toBeUndefined();
    const conflict = "Groups and Applications may not have the same identifier.";
    expect(JSON.stringify(requests.post({ id: "/g/a", ...sleep }))).toContain(conflict);
  });

  test("inside a group, which the error identifies by index", () => {
    const requests = new Requests();
    requests.post({ id: "/a/b/x", ...sleep });
    expect(requests.postPod({ id: "/a/b/x", ...pod })?.details).toEqual([
      { path: "/groups(1)", errors: ["Applications and Pods may not share the same id"] },
      { path: "/groups(0)", errors: ["Applications and Pods may not share the same id"] },
      { path: "/", errors: ["Applications and Pods may not share the same id"] },
    ]);
  });

  test("for a new group", () => {
    const requests = new Requests();
    requests.post({ id: "/g/a", ...sleep });
    const create = (id: string) =>
      requests.apply(createGroup("/", { id }, noHistory, requests.settings))?.message;
    expect(create("/g")).toBe("Group /g is already created. Use PUT to change this group.");
    expect(create("/g/a")).toBe("An app with the path /g/a already exists.");
    expect(create("/h")).toBeUndefined();
  });
});

test.each([
  [
    "apps",
    [
      ["/a", "/b"],
      ["/b", "/c"],
      ["/c", "/a"],
    ],
  ],
  ["an app and its own group", [["/g/a", "/g"]]],
])("rejects a dependency cycle: %s", (_, edges) => {
  const requests = new Requests();
  for (const [id] of edges) requests.post({ id, ...sleep });
  const errors = edges.map(([id = "", on]) => requests.put(id, { dependencies: [on] }));
  expect(errors.filter((each) => each === undefined)).toHaveLength(edges.length - 1);
  expect(JSON.stringify(errors.at(-1))).toContain("Dependency graph has cyclic dependencies.");
});

test("rejects mutually dependent groups once they contain apps", () => {
  const requests = new Requests();
  const groups = [
    { id: "a", dependencies: ["/b"], apps: [{ id: "x", ...sleep }] },
    { id: "b", dependencies: ["/a"] },
  ];
  expect(requests.putGroup("/", { groups })).toBeUndefined();
  expect(requests.post({ id: "/b/y", ...sleep })?.message).toBe("Object is not valid");
});

test("a group with enforceRole assigns its role to its members", () => {
  const requests = new Requests();
  const enforce = (id: string) => requests.apply(patchGroup(id, { enforceRole: true }, requests.settings));
  expect(enforce("/dev")).toEqual({ message: "Group '/dev' does not exist", details: [] });
  requests.putGroup("/dev", {});
  expect(enforce("/dev/a")?.message).toBe("Object is not valid");
  expect(enforce("/dev")).toBeUndefined();
  requests.post({ id: "/dev/a", ...sleep });
  expect(requests.app("/dev/a")?.role).toBe("dev");
  expect(requests.post({ id: "/dev/b", ...sleep, role: "*" })?.details).toEqual([
    { path: "/role", errors: ["got *, expected one of: [dev]"] },
  ]);
});
