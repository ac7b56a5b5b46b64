// When a member is added, stopped, restarted or replaced, and where it counts.
// Guards: data.
import { expect, test } from "vitest";
import { putInstance } from "../../../../../../src/frameworks/services/core/instances/instances.ts";
import { peerInstancesOf } from "../../../../../../src/frameworks/services/core/instances/peers.ts";
import { convergeMembers } from "../../../../../../src/frameworks/services/core/members/converge.ts";
import { launchSpecOf } from "../../../../../../src/frameworks/services/core/members/launch-spec.ts";
import {
  continueReplacement,
  handleSetAside,
} from "../../../../../../src/frameworks/services/core/members/replacement.ts";
import { changeMember } from "../../../../../../src/frameworks/services/core/members/requests.ts";
import { VolumeOffers } from "../../../../../../src/frameworks/services/core/offers/volume-offers.ts";
import { canStopFirst } from "../../../../../../src/frameworks/services/core/run-spec.ts";
import { replicasOf } from "../../../../../../src/frameworks/services/core/spread/replicas.ts";
import type { Instance, Member } from "../../../../../../src/frameworks/services/model.ts";
import { offered } from "../../placement/samples.ts";
import { bareCore, type Fields, idOf, NAMED_VOLUME, NOTHING, version, WITH_VOLUME } from "./bare-core.ts";

const MEMBERS: Fields = { labels: { TEPUI_MEMBERS: "true" } };
const WITH_DATA: Fields = { ...MEMBERS, ...NAMED_VOLUME };
const OLD = { specVersion: "v1" };
const IDLE = { condition: "Scheduled" } as const;
const STOPPING = { goal: "Decommissioned", condition: "Killing" } as const;
const member = (number: number, state: Member["state"] = "existing") => ({ member: { number, state } });

test.each<[string, number, Partial<Instance>[], string[]]>([
  ["an update restarts the highest member", 2, [OLD, OLD], ["2.c0.1 update"]],
  ["a scale-down stops the highest member", 1, [{}, {}, {}], ["3.c0.1 scale-down"]],
  ["a scale-down waits for the member that is stopping", 1, [{}, {}, STOPPING], []],
  ["an update stops at a failed member", 2, [OLD, { ...IDLE, goal: "Stopped", outcome: "failed" }], []],
  ["an update keeps the minimum", 3, [{ ...OLD, condition: "Unreachable" }, OLD, OLD], []],
])("%s", (_, instances, all, kills) => {
  const { core, v2, add, take } = bareCore({ ...MEMBERS, instances }, MEMBERS);
  for (const [at, fields] of all.entries()) add(`${at + 1}`, { ...member(at + 1), ...fields });
  convergeMembers(core, v2, true);
  expect(take().kills).toEqual(kills);
});

test("an update restarts no member before the check of its replacement has passed", () => {
  const { core, v2, add, take } = bareCore(MEMBERS, MEMBERS);
  Object.assign(core.placement, { checkReplacement: () => undefined });
  core.state.frameworkId = "f";
  add("1", { ...member(1), ...OLD });
  convergeMembers(core, v2, true);
  expect(core.actions).toMatchObject([{ kind: "check-replacement" }]);
  expect(take().kills).toEqual([]);
});

test("no member is added while an instance of a deleted service of that name may still write", () => {
  const { core, v2, add } = bareCore(WITH_DATA);
  add("former", STOPPING);
  convergeMembers(core, v2, false);
  expect([...core.state.instances.values()].map(({ id }) => id)).toEqual([idOf("former")]);
});

test("a service converges as soon as one of its members runs", () => {
  const { core, add, take } = bareCore(MEMBERS);
  putInstance(core, { ...add("1", { ...member(1, "new"), condition: "Starting" }), condition: "Running" });
  expect(take().isDirty).toBe(true);
});

test("members stop first, whatever the strategy says", () => {
  expect([MEMBERS, {}].map((fields) => canStopFirst(version("v1", fields), 3))).toEqual([true, false]);
});

test("only a member learns the current count, and its run spec is built once", () => {
  const { core, v1, add } = bareCore({ ...MEMBERS, instances: 3 }, MEMBERS);
  const first = add("1", { ...member(1), ...OLD });
  expect(launchSpecOf(core, first)?.definition).toMatchObject({ version: "v1", instances: 3 });
  expect(launchSpecOf(core, first)).toBe(launchSpecOf(core, first));
  expect(launchSpecOf(core, add("other", OLD))).toBe(v1);
});

test("a member with a volume counts on its agent in an old version, and without a task", () => {
  const { core, v2, add } = bareCore({ ...WITH_DATA, constraints: [["hostname", "UNIQUE"]] }, WITH_DATA);
  const first = add("1", { ...member(1), ...OLD, ...IDLE });
  expect([peerInstancesOf(core, v2), replicasOf(core, v2)]).toEqual([[first], [first]]);
});

test("a member that is being replaced takes no offer, and has one request in flight to set its volume aside", () => {
  const { core, add } = bareCore(WITH_DATA);
  const replacing = add("1", { ...member(1, "replacing"), ...IDLE });
  continueReplacement(core, replacing);
  continueReplacement(core, replacing);
  expect(core.actions).toMatchObject([{ kind: "set-volumes-aside", names: ["shop/data-1"] }]);
  const offers = new VolumeOffers(core, undefined);
  const allows = (instance: Instance) => offers.allows(version("v2", MEMBERS), instance, offered());
  expect([replacing, add("2", { ...member(2), ...IDLE })].map(allows)).toEqual([false, true]);
});

test("a late response about volumes changes no member that is not being replaced", () => {
  const { core, add, take } = bareCore(WITH_DATA);
  add("1", { ...member(1), ...IDLE });
  for (const name of ["1", "removed"]) handleSetAside(core, idOf(name), true);
  expect(take()).toEqual(NOTHING);
});

test.each<["restart" | "replace", boolean, Partial<Instance>, RegExp]>([
  ["restart", true, { ...member(1), ...STOPPING }, /is being removed/],
  ["restart", true, { ...member(1), condition: "Unreachable" }, /may still run on h1/],
  ["replace", false, member(1), /is running on h1/],
  ["replace", false, { ...member(1), ...IDLE }, /would start empty/],
  ["replace", true, {}, /has no persistent volumes in use/],
  ["replace", true, { ...WITH_VOLUME, ...IDLE, goal: "Stopped" }, /has no persistent volumes in use/],
])("a request to %s with force %s is refused for %j", (action, force, fields, refusal) => {
  const { core, add, take } = bareCore(WITH_DATA);
  expect(changeMember(core, { instanceId: add("1", fields).id, action, force })).toMatch(refusal);
  expect(take()).toEqual(NOTHING);
});

test.each<[boolean, Partial<Instance>, object]>([
  [true, member(1), { condition: "Killing", ...member(1, "replacing") }],
  [false, { ...member(1, "replacing"), ...IDLE }, member(1, "replacing")],
  [true, WITH_VOLUME, { goal: "Stopped", isReplaced: true, ...WITH_VOLUME }],
])("a replacement with force %s is accepted for %j", (force, fields, expected) => {
  const { core, add, get } = bareCore(WITH_DATA);
  expect(changeMember(core, { instanceId: add("1", fields).id, action: "replace", force })).toBeUndefined();
  expect(get("1")).toMatchObject(expected);
});
