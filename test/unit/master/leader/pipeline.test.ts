// The leader's pipeline: ordering, batching, release of effects, and loss of leadership.

import { expect, test } from "vitest";
import { asId } from "../../../../src/kernel/ids.ts";
import type { PipelineOptions } from "../../../../src/master/leader/pipeline.ts";
import {
  ENTRIES_IN_FLIGHT_MAX,
  EVENTS_IN_FLIGHT_MAX,
  EVENTS_PER_ENTRY_MAX,
} from "../../../../src/master/limits.ts";
import type { Outcome } from "../../../../src/master/types.ts";
import { decodeEntry } from "../../../../src/state/codec.ts";
import { decide } from "../../../../src/state/decide.ts";
import { fc } from "../../../support/seeded.ts";
import { digestRecorded, lead, PipelineRig, subscribe } from "./pipeline-rig.ts";

test("releases effects and outcomes after the commit, in submission order", async () => {
  const rig = new PipelineRig();
  rig.submit("lead", lead);
  rig.submit("one", subscribe("s1"));
  rig.submit("two", subscribe("s2"));
  await rig.flush();
  expect(rig.log).toHaveLength(1);
  expect(rig.out).toEqual([]);
  rig.commit();
  expect(rig.out).toEqual([
    "lead done",
    "framework",
    "operators",
    "one done",
    "framework",
    "operators",
    "two done",
  ]);
});

test("delays a rejection until the state it depends on is committed", async () => {
  const rig = new PipelineRig();
  rig.submit("lead", lead);
  rig.submit("subscribe", { ...subscribe("s1"), frameworkId: asId("f") } as ReturnType<typeof subscribe>);
  rig.submit("teardown", { kind: "teardown", frameworkId: asId("f") });
  await rig.flush();
  rig.submit("again", { kind: "teardown", frameworkId: asId("f") });
  await rig.flush();
  expect(rig.out).toEqual([]);
  rig.commit();
  expect(rig.out.filter((line) => line.includes(" "))).toEqual([
    "lead done",
    "subscribe done",
    "teardown done",
    "again rejected",
  ]);
});

test("reports a rejection immediately if nothing is in flight", async () => {
  const rig = new PipelineRig();
  rig.submit("teardown", { kind: "teardown", frameworkId: asId("f") });
  await rig.flush();
  expect(rig.out).toEqual(["teardown rejected"]);
});

test("batches the commands of one tick into one entry, up to the event limit", async () => {
  const rig = new PipelineRig();
  for (let i = 0; i < EVENTS_PER_ENTRY_MAX + 1; i++) rig.submit(`${i}`, digestRecorded(i));
  await rig.flush();
  expect(rig.log.map((payload) => eventsOf(payload).length)).toEqual([EVENTS_PER_ENTRY_MAX, 1]);
});

test("limits inflight entries and resumes after a commit", async () => {
  const rig = new PipelineRig();
  for (let i = 0; i <= ENTRIES_IN_FLIGHT_MAX; i++) {
    rig.submit("", digestRecorded(i));
    await rig.flush();
  }
  expect(rig.log).toHaveLength(ENTRIES_IN_FLIGHT_MAX);
  rig.commit(1);
  await rig.flush();
  expect(rig.log).toHaveLength(ENTRIES_IN_FLIGHT_MAX + 1);
});

test("limits inflight events and resumes after a commit", async () => {
  const rig = new PipelineRig();
  for (let i = 0; i < EVENTS_IN_FLIGHT_MAX + 1; i++) rig.submit("", digestRecorded(i));
  await rig.flush();
  const inFlight = (): number => rig.log.reduce((sum, payload) => sum + eventsOf(payload).length, 0);
  expect(inFlight()).toBe(EVENTS_IN_FLIGHT_MAX);
  rig.commit(1);
  await rig.flush();
  expect(inFlight()).toBe(EVENTS_IN_FLIGHT_MAX + 1);
});

test("decides one entry per tick on an idle leader, however long the queue is", async () => {
  const rig = new PipelineRig();
  for (let i = 0; i < 3 * EVENTS_PER_ENTRY_MAX; i++) rig.submit("", digestRecorded(i));
  const seen: number[] = [];
  const sample = (): void => {
    seen.push(rig.log.length);
    if (seen.length < 4) rig.clock.after(0, sample);
  };
  rig.clock.after(0, sample);
  await rig.flush();
  expect(seen).toEqual([1, 2, 3, 3]);
});

test("decides for as long as other work has made the queue wait", async () => {
  let [nowMs, tick] = [0, () => {}];
  const after = (_: number, action: () => void) => {
    tick = action;
    return { cancel: () => {} };
  };
  const clock = { monotonicMs: () => nowMs, wallMs: () => 0, after } as unknown as PipelineOptions["clock"];
  // Each entry takes 10 ms.
  const rig = new PipelineRig({ clock, onProposed: () => (nowMs += 10) });
  for (let i = 0; i < 4 * EVENTS_PER_ENTRY_MAX; i++) rig.submit("", digestRecorded(i));
  nowMs += 25;
  tick();
  expect(rig.log).toHaveLength(3);
});

test("exceeds the inflight byte limit by at most one entry", async () => {
  const rig = new PipelineRig({ bytesInFlightMax: 3_000, entryBytesMax: 5_000 });
  for (let i = 0; i < 10; i++) rig.submit(`${i}`, subscribe(`s${i}`, 1_200));
  await rig.flush();
  const bytes = rig.log.reduce((sum, payload) => sum + payload.length, 0);
  expect(bytes).toBeGreaterThanOrEqual(3_000);
  expect(bytes - (rig.log.at(-1)?.length ?? 0)).toBeLessThan(3_000);
  while (rig.out.filter((line) => line.endsWith("done")).length < 10) {
    rig.commit();
    await rig.flush();
  }
  expect(rig.failures).toEqual([]);
});

test("has the same state as a follower at every entry, however commands are batched", async () => {
  const sizes = fc.array(fc.integer({ min: 0, max: 1_500 }), { minLength: 1, maxLength: 40 });
  await fc.assert(
    fc.property(sizes, fc.integer({ min: 4_800, max: 20_000 }), async (bytes, entryBytesMax) => {
      const rig = new PipelineRig({ entryBytesMax });
      rig.submit("lead", lead);
      for (const [i, size] of bytes.entries()) rig.submit(`${i}`, subscribe(`s${i}`, size));
      await rig.flush();
      expect(rig.log.every((payload) => payload.length <= entryBytesMax)).toBe(true);
      expect(rig.log.flatMap(eventsOf)).toHaveLength(bytes.length + 2);
      expect(rig.digests).toEqual(rig.followersDigests());
    }),
    { numRuns: 50 },
  );
});

test("rejects a command whose events do not fit in an entry, without changing the state", async () => {
  const rig = new PipelineRig({ entryBytesMax: 10_000 });
  rig.submit("lead", lead);
  rig.submit("large", subscribe("s1", 20_000));
  rig.submit("small", subscribe("s2", 10));
  await rig.flush();
  rig.commit();
  expect(rig.out.filter((line) => line.includes(" "))).toEqual([
    "lead done",
    "large overloaded",
    "small done",
  ]);
  expect(rig.replica.state().frameworks.size).toBe(1);
  expect(rig.digests).toEqual(rig.followersDigests());
});

test("on loss of leadership, inflight commands are unknown and queued ones are not executed", async () => {
  const rig = new PipelineRig();
  rig.submit("lead", lead);
  await rig.flush();
  rig.submit("waits", subscribe("s1"));
  const settled: boolean[] = [];
  rig.pipeline.whenSettled((committed) => void settled.push(committed));
  const leader = asId<never>("m2");
  const outcome: Outcome = { kind: "not-leader", leader };
  rig.pipeline.abandon(outcome);
  expect(rig.out).toEqual(["lead unknown", "waits not-leader"]);
  expect(settled).toEqual([false]);
  rig.commit();
  await rig.flush();
  rig.submit("late", lead);
  expect(rig.out).toEqual(["lead unknown", "waits not-leader", "late unknown"]);
  expect(rig.log).toHaveLength(1);
});

test("whenSettled waits until all earlier decisions are committed", async () => {
  const rig = new PipelineRig();
  const settled: string[] = [];
  rig.pipeline.whenSettled(() => void settled.push("nothing in flight"));
  expect(settled).toEqual(["nothing in flight"]);
  rig.submit("lead", lead);
  await rig.flush();
  rig.pipeline.whenSettled((committed) => void settled.push(`committed ${committed}`));
  expect(settled).toHaveLength(1);
  rig.commit();
  expect(settled).toEqual(["nothing in flight", "committed true"]);
});

test("fails if the log rejects a proposal", async () => {
  const rig = new PipelineRig();
  rig.rejectsProposals = true;
  rig.submit("lead", lead);
  await rig.flush();
  expect(rig.out).toEqual(["lead unknown"]);
  expect(rig.failures).toHaveLength(1);
});

test("reports a failed assertion to onFailure instead of throwing it from a timer", async () => {
  const rig = new PipelineRig({
    decide() {
      throw new Error("impossible");
    },
  });
  rig.submit("lead", lead);
  await rig.flush();
  expect(rig.failures.map(String)).toEqual(["Error: impossible"]);
});

function eventsOf(payload: Uint8Array): readonly unknown[] {
  const entry = decodeEntry(payload);
  if (!entry.ok) throw new Error(entry.error.message);
  return entry.value.events;
}

test("holds commands during a leadership transfer, and decides them if it fails", async () => {
  const rig = new PipelineRig();
  rig.submit("lead", lead);
  await rig.flush();
  rig.commit();
  rig.accepts = false;
  rig.rejectsProposals = true;
  rig.submit("one", subscribe("s1"));
  await rig.clock.advance(100);
  expect([rig.log.length, rig.failures]).toEqual([1, []]);
  rig.accepts = true;
  rig.rejectsProposals = false;
  await rig.clock.advance(100);
  rig.commit();
  expect(rig.out.at(-1)).toBe("one done");
});

function kindsOf(payload: Uint8Array): string[] {
  const entry = decodeEntry(payload);
  return entry.ok ? entry.value.events.map(({ kind }) => kind) : [];
}

/** Decides a subscription in three parts. */
function inParts(): Partial<PipelineOptions> {
  let parts = 0;
  return {
    decide(state, command, context) {
      const decision = decide(state, command, context);
      if (command.kind !== "subscribe" || decision.kind === "rejected") return decision;
      parts += 1;
      return parts < 3 ? { ...decision, next: command } : decision;
    },
  };
}

test("puts the parts of a command in separate entries ahead of other commands, with one outcome", async () => {
  const rig = new PipelineRig(inParts());
  rig.submit("lead", lead);
  rig.submit("parts", subscribe("s1"));
  rig.submit("other", digestRecorded(1));
  await rig.flush();
  await rig.flush();
  expect(rig.log.map(kindsOf)).toEqual([
    ["ClusterFounded", "LeaderElected", "FrameworkSubscribed"],
    ["FrameworkSubscribed"],
    ["FrameworkSubscribed", "DigestRecorded"],
  ]);
  rig.commit(2);
  expect(rig.out.filter((line) => line.startsWith("parts"))).toEqual([]);
  rig.commit();
  expect(rig.out.filter((line) => / done$/.test(line))).toEqual(["lead done", "parts done", "other done"]);
  expect(rig.digests).toEqual(rig.followersDigests());
});

test("reports an unknown outcome if leadership is lost in the middle of a multi-part command", async () => {
  const rig = new PipelineRig({ ...inParts(), bytesInFlightMax: 1 });
  rig.submit("lead", lead);
  rig.submit("parts", subscribe("s1"));
  await rig.flush();
  rig.pipeline.abandon({ kind: "not-leader", leader: null });
  expect(rig.out.filter((line) => line.startsWith("parts"))).toEqual(["parts unknown"]);
});
