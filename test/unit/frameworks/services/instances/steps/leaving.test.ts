// How a service learns that an agent leaves or stays, and when it gives up an instance there without a replacement.
import { describe, expect, test } from "vitest";
import { expireHandovers } from "../../../../../../src/frameworks/services/core/instances/handover.ts";
import { removeInstance } from "../../../../../../src/frameworks/services/core/instances/instances.ts";
import {
  checkWindows,
  detectReturnedAgents,
  handleInverseOffers,
  isLeaving,
  mustMove,
  recordDrain,
  releaseVacatedAgents,
  restoreLeavingAgents,
} from "../../../../../../src/frameworks/services/core/instances/leaving-agents.ts";
import { DRAIN_WAIT_REPORTED_MS } from "../../../../../../src/frameworks/services/core/limits.ts";
import { HANDOVER_LABEL } from "../../../../../../src/kernel/declarations/handover-label.ts";
import { MAINTENANCE_NEAR_MS } from "../../../../../../src/placement/feasible.ts";
import { placeAt } from "../../placement/samples.ts";
import { bareCore, EVERY_AGENT, type Fields, ID, NAMED_VOLUME, NOTHING, NOW } from "./bare-core.ts";

const offerOn = (value: string, more = {}) => ({ id: { value: "o" }, agent_id: { value }, ...more }) as never;
const windowIn = (ms: number) => ({
  unavailability: { start: { nanoseconds: BigInt(NOW + ms) * 1_000_000n } },
});
const DRAINING = { place: placeAt("h1", { isDraining: true }) };

test("maintenance lasts until an offer has no unavailability", () => {
  const { core, add, take } = bareCore();
  const [running, idle] = [add("a"), add("b", { condition: "Scheduled" })];
  handleInverseOffers(core, [
    offerOn("h1", windowIn(0)),
    offerOn("empty", windowIn(0)),
    offerOn("", { agent_id: undefined }),
  ]);
  expect([isLeaving(core, running), isLeaving(core, idle), take().isDirty]).toEqual([true, false, true]);
  detectReturnedAgents(core, [offerOn("h1", windowIn(0))]);
  expect([isLeaving(core, running), take()]).toEqual([true, NOTHING]);
  detectReturnedAgents(core, [offerOn("h1")]);
  expect([isLeaving(core, running), take().isDirty]).toEqual([false, true]);
});

test("an agent leaves only once its window is near", () => {
  const { core, add, setTime } = bareCore();
  const running = add("a");
  handleInverseOffers(core, [offerOn("h1", windowIn(MAINTENANCE_NEAR_MS + 5))]);
  const checkAt = (ms: number) => [checkWindows(setTime(ms), ID) - NOW, isLeaving(core, running)];
  expect([4, 5].map(checkAt)).toEqual([
    [5, false],
    [Infinity, true],
  ]);
});

test("a drain is stored once, and lasts until the agent is offered", () => {
  const { core, add, get, take } = bareCore();
  add("b");
  const draining = recordDrain(core, add("a"));
  expect([get("a"), draining, take()]).toMatchObject([
    DRAINING,
    DRAINING,
    { saved: ["instance"], isDirty: true },
  ]);
  expect([recordDrain(core, draining), isLeaving(core, draining), take()]).toEqual([draining, true, NOTHING]);
  detectReturnedAgents(core, [offerOn("h1")]);
  expect([get("a")?.place, core.draining.size, take()]).toEqual([
    placeAt("h1"),
    0,
    { ...NOTHING, saved: ["instance"], isDirty: true },
  ]);
});

test("after a subscription, only the drains of active instances are known", () => {
  const { core, add } = bareCore();
  add("a", DRAINING);
  add("b", { place: placeAt("h2", { isDraining: true }), condition: "Scheduled" });
  add("c", { place: placeAt("h3") });
  add("d", { place: undefined } as never);
  handleInverseOffers(core, [offerOn("h3", windowIn(0))]);
  core.draining.add("h3");
  restoreLeavingAgents(core);
  expect([[...core.draining], core.maintenance.size]).toEqual([["h1"], 0]);
});

test("an agent is released once, after its last instance has left", () => {
  const { core, add } = bareCore();
  const last = recordDrain(core, add("a"));
  handleInverseOffers(core, [offerOn("h1", windowIn(0))]);
  const release = () => {
    releaseVacatedAgents(core);
    return [core.draining.size, core.actions.splice(0).filter(({ kind }) => kind !== "event")];
  };
  expect(release()).toEqual([1, []]);
  removeInstance(core, last, "Killed");
  expect([release(), release()]).toEqual([
    [0, [{ kind: "accept-inverse-offers", offerIds: ["o"] }]],
    [0, []],
  ]);
});

test.each<[Fields, boolean]>([
  [{}, true],
  [NAMED_VOLUME, false],
  [{ labels: { TEPUI_RESTART: "none" } }, false],
])("a leaving instance of %j must move: %s", (fields, moves) => {
  const { core, v2, add } = bareCore(fields);
  expect([mustMove(core, v2, add("a")), mustMove(core, v2, add("a", { isMoving: true }))]).toEqual([
    false,
    moves,
  ]);
});

describe("without a replacement", () => {
  /** Returns what happens at each time to two instances on a draining agent. The handover time is 10 s. */
  function drain(
    minimumHealthCapacity: number,
    elsewhere: number,
    times: readonly number[],
    fields: Fields = {},
  ) {
    const labels = { [HANDOVER_LABEL]: "10", ...fields.labels };
    const upgradeStrategy = { minimumHealthCapacity, maximumOverCapacity: 1 };
    const { core, v2, add, take, setTime, skips } = bareCore({
      instances: 2 + elsewhere,
      upgradeStrategy,
      ...fields,
      labels,
    });
    for (const name of "ab") add(name);
    add("c", { condition: "Staging" });
    for (let at = 0; at < elsewhere; at++) add(`${at}`, { place: placeAt("h2") });
    core.draining.add("h1");
    return times.map((ms) => {
      expireHandovers(setTime(ms), ID, v2);
      const { kills, timers } = take();
      return [...kills, ...skips(), ...new Set(timers)];
    });
  }

  test("an instance stops at its handover time, as far as the minimum allows", () => {
    const waiting = [DRAIN_WAIT_REPORTED_MS, 10_000];
    expect(drain(0.5, 2, [0, 9_999, 10_000, 10_001])).toEqual([
      waiting,
      waiting,
      ["a.c0.1 drain", "b.c0.1 drain", DRAIN_WAIT_REPORTED_MS],
      [],
    ]);
    expect(drain(0.75, 2, [0, 10_000])[1]).toEqual(["a.c0.1 drain", DRAIN_WAIT_REPORTED_MS]);
    expect(drain(0, 0, [0, 10_000])[1]).toEqual(["a.c0.1 drain", DRAIN_WAIT_REPORTED_MS]);
  });

  test("a drain that waits is reported, also for a pinned instance, but not for a service on every agent", () => {
    const times = [0, DRAIN_WAIT_REPORTED_MS - 1, DRAIN_WAIT_REPORTED_MS];
    const reported = [[DRAIN_WAIT_REPORTED_MS], ["drain-waits h1"]];
    expect([drain(1, 2, times).slice(1), drain(0, 2, times, NAMED_VOLUME).slice(1)]).toEqual([
      reported,
      reported,
    ]);
    expect(drain(0, 2, times, EVERY_AGENT).flat()).toEqual([]);
  });
});
