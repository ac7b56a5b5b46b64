// What keeps a step cheap in a large cluster: windows, samples of offers, and the reads that a plain service is spared.
// Guards: nothing.
import { expect, test, vi } from "vitest";
import { SAMPLE_OFFERS_MAX } from "../../../../../../src/frameworks/runtime/limits.ts";
import { checkWindows } from "../../../../../../src/frameworks/services/core/instances/leaving-agents.ts";
import { takeWindow } from "../../../../../../src/frameworks/services/core/instances/pacing.ts";
import { servingPredecessorOf } from "../../../../../../src/frameworks/services/core/instances/serving.ts";
import { checkTimeouts } from "../../../../../../src/frameworks/services/core/instances/timeouts.ts";
import {
  REPAIR_WINDOW,
  UPDATE_WINDOW,
  UPDATE_WINDOW_MIN,
} from "../../../../../../src/frameworks/services/core/limits.ts";
import { handleOffers } from "../../../../../../src/frameworks/services/core/offers/offers.ts";
import { sampleFor } from "../../../../../../src/frameworks/services/core/offers/sample.ts";
import {
  needsVolumes,
  VolumeOffers,
} from "../../../../../../src/frameworks/services/core/offers/volume-offers.ts";
import { demandOf } from "../../../../../../src/frameworks/services/core/preemption/demand.ts";
import { convergeRelease } from "../../../../../../src/frameworks/services/core/releases/converge-release.ts";
import { settingsOf } from "../../../../../../src/frameworks/services/core/settings/settings.ts";
import { placeInstance } from "../../../../../../src/frameworks/services/placement/place-instance.ts";
import { placeOf } from "../../../../../../src/frameworks/shared/placement/place-of.ts";
import { offered, PLAIN, text } from "../../placement/samples.ts";
import { bareCore, type Fields, ID, version } from "./bare-core.ts";

const IDLE = { condition: "Scheduled" } as const;

test("a lost instance waits for the next window of repairs if this one is full", () => {
  const { core, add, get } = bareCore({
    unreachableStrategy: { inactiveAfterSeconds: 1, expungeAfterSeconds: 1 },
  });
  core.repairCount = REPAIR_WINDOW - 1;
  for (const name of ["a", "b"]) checkTimeouts(core, add(name, { condition: "Unreachable" }));
  expect([get("a"), get("b")?.condition, [...core.delayedRepairs]]).toEqual([undefined, "Unreachable", [ID]]);
});

test("a small update takes nothing from the window that large ones share", () => {
  const { core } = bareCore();
  expect(takeWindow(core, "/small", UPDATE_WINDOW_MIN, UPDATE_WINDOW_MIN)).toBe(UPDATE_WINDOW_MIN);
  expect(takeWindow(core, ID, 2 * UPDATE_WINDOW, 2 * UPDATE_WINDOW)).toBe(UPDATE_WINDOW);
});

test.each<[string, (rig: ReturnType<typeof bareCore>) => unknown]>([
  ["maintenance windows", ({ core }) => checkWindows(core, ID)],
  ["a release step", ({ core }) => convergeRelease(core, ID)],
  ["an older version", ({ core, v2 }) => servingPredecessorOf(core.state, v2)],
  ["queued named volumes", ({ core }) => needsVolumes(core)],
  ["launches with named volumes", ({ core, v2 }) => new VolumeOffers(core, undefined).followLaunches(v2)],
  ["a sample of offers", ({ core }) => sampleFor(core, "*")],
])("no instance of a new service with a long queue is read for %s", (_, step) => {
  const rig = bareCore();
  const { state } = rig.core;
  state.deleteVersion(ID, "v1");
  for (let at = 0; at <= SAMPLE_OFFERS_MAX; at++) rig.add(`${at}`, IDLE);
  const reads = [vi.spyOn(state, "listInstances"), vi.spyOn(state.instances, "get")];
  step(rig);
  expect(reads.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);
});

test("a definition is parsed once", () => {
  const spec = version("v1");
  expect(settingsOf({ ...spec, wasHealthy: true })).toBe(settingsOf(spec));
});

test("a role's sample leaves out the version that is queued in another role", () => {
  const { core, add } = bareCore({ mem: 64 }, { role: "db" });
  add("old", { ...IDLE, specVersion: "v1" });
  add("new", IDLE);
  expect(sampleFor(core, "*")).toMatchObject({ mem: 64, demands: [{ count: 1 }] });
});

test.each([
  ["root", 1],
  ["mount", 0],
])("a queued instance with a persistent volume on a %s disk states %d demands", (type, count) => {
  const volumes = [{ containerPath: "data", mode: "RW", persistent: { type, size: 1 } }];
  const { core, add } = bareCore({ container: { type: "MESOS", volumes } } as Fields);
  add("new", IDLE);
  expect(demandOf(core)).toHaveLength(count);
});

test("an instance goes to the empty zone even if a constraint excludes that zone's best agent", () => {
  const { core, add, get } = bareCore({ instances: 2, constraints: [["rack", "UNIQUE"]] });
  Object.assign(core.placement, { place: placeInstance, secret: () => undefined });
  core.state.frameworkId = "f";
  const offerAt = (host: string, zone: string, rack: string) =>
    offered(PLAIN, {
      id: { value: host },
      agent_id: { value: host },
      hostname: host,
      attributes: [text("rack", rack)],
      domain: { fault_domain: { region: { name: "r" }, zone: { name: zone } } },
    });
  const first = offerAt("h1", "z1", "a");
  add("first", { place: placeOf(first.offer, first.site) });
  add("second", IDLE);
  core.homeRegion = "r";
  const offers = [offerAt("h2", "z1", "b"), offerAt("h3", "z2", "a"), offerAt("h4", "z2", "c")];
  handleOffers(
    core,
    offers.map(({ offer }) => offer),
  );
  expect(get("second")?.place?.host).toBe("h4");
});
