// The log encoding of batched launches.

import { describe, expect, it } from "vitest";
import type { EncodedMessage } from "../../../../src/kernel/encoded-message.ts";
import { asId, asMillis, asWallMillis } from "../../../../src/kernel/ids.ts";
import { packValue } from "../../../../src/state/codec/packing.ts";
import { decodeEntry, encodeEntry } from "../../../../src/state/codec.ts";
import type { Event, TaskLaunched } from "../../../../src/state/events.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { fc } from "../../../support/seeded.ts";
import { customExecutor, scalars } from "../support/cluster.ts";

const wires = fc.uint8Array({ maxLength: 90 }).map((bytes) => Buffer.from(bytes).toString("latin1"));

const launches: fc.Arbitrary<TaskLaunched> = fc
  .record({
    id: fc.string({ maxLength: 5 }),
    place: fc.nat(2),
    cpus: fc.nat(6),
    wire: fc.option(wires, { nil: undefined }),
    executor: fc.integer({ min: 0, max: 9 }),
  })
  .map(({ id, place: agent, cpus, wire, executor }) => ({
    kind: "TaskLaunched",
    frameworkId: asId(`f${agent === 2 ? 1 : 0}`),
    taskId: asId(id),
    agentId: asId(`a${agent}`),
    role: asId("dev"),
    resources: scalars({ cpus: cpus / 10 + 0.1, mem: 1 }),
    wire: wire === undefined ? { name: id } : (wire as EncodedMessage),
    executor: executor === 0 ? { executorId: customExecutor("e").executorId, starts: null } : null,
  }));

const others: fc.Arbitrary<Event> = fc.record({
  kind: fc.constant("FiltersExpired" as const),
  until: fc.nat().map(asMillis),
});

describe("an entry with launches", () => {
  it("round-trips with any events between the launches", async () => {
    const mixed = fc.array(fc.oneof({ weight: 6, arbitrary: launches }, others), { maxLength: 40 });
    await fc.assert(
      fc.property(mixed, (events) => {
        const entry = { time: asMillis(7), wall: asWallMillis(9), events };
        expect(decodeEntry(encodeEntry(entry, FORMAT_VERSION))).toEqual({ ok: true, value: entry });
      }),
    );
  });

  it("stores framework, agent, role and equal resources once for a hundred tasks", () => {
    const events = Array.from(
      { length: 100 },
      (_, i): Event => ({
        kind: "TaskLaunched",
        frameworkId: asId("framework"),
        taskId: asId(`t${i}`),
        agentId: asId("agent"),
        role: asId("role"),
        resources: scalars({ cpus: 1, mem: 1 }),
        wire: "w" as EncodedMessage,
        executor: null,
      }),
    );
    const text = Buffer.from(
      encodeEntry({ time: asMillis(7), wall: asWallMillis(9), events }, FORMAT_VERSION),
    ).toString("latin1");
    for (const once of ["TaskLaunched", "Launches", "framework", "agent", "role", "cpus"])
      expect(text.split(once).length, once).toBeLessThanOrEqual(3);
  });

  it.each([
    ["a truncated task", ["t", "w"], [[]]],
    ["an invalid resources index", ["t", "w", 1], [[]]],
    ["a TaskInfo that is not a string", ["t", 5, 0], [[]]],
    ["no list of resources", [], null],
  ])("is malformed with %s", (_name, tasks, resources) => {
    const item = { kind: "Launches", frameworkId: "f", agentId: "a", role: "r", resources, tasks };
    const decoded = decodeEntry(packValue([FORMAT_VERSION, 7, [item]]));
    expect(decoded).toMatchObject({ ok: false, error: { kind: "malformed" } });
  });
});
