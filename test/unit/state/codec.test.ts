// Encoding of entries and snapshots is lossless and deterministic, and decoding never throws.

import { describe, expect, it } from "vitest";
import { asMillis, asWallMillis } from "../../../src/kernel/ids.ts";
import { createPreamble } from "../../../src/state/checkpoint/frames.ts";
import { packValue } from "../../../src/state/codec/packing.ts";
import { decodeEntry, type Entry, encodeEntry } from "../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import type { Opaque } from "../../../src/state/model.ts";
import {
  createClusterState,
  decodeSnapshot,
  digest,
  digestOf,
  encodeSnapshot,
} from "../../../src/state/snapshot.ts";
import { fc } from "../../support/seeded.ts";
import { Cluster } from "./support/cluster.ts";
import { clusterAfter, steps } from "./support/random-commands.ts";

/** Messages as the API layer produces them: nested plain data with bytes and 64-bit integers. */
const wire = fc.letrec<{ value: unknown; object: Record<string, unknown> }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.string(),
    fc.boolean(),
    // msgpack has no negative zero among its integers.
    fc.double({ noNaN: true }).map((number) => (number === 0 ? 0 : number)),
    fc.maxSafeInteger(),
    fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }),
    fc.uint8Array().map((bytes) => new Uint8Array(bytes)),
    fc.array(tie("value"), { maxLength: 4 }),
    tie("object"),
  ),
  object: fc.dictionary(
    fc.string().filter((name) => name !== "__proto__"),
    tie("value"),
    { maxKeys: 6, noNullPrototype: true },
  ),
})).object;

function killOf(policy: Opaque): Entry {
  const ids = { frameworkId: "f", taskId: "t", agentId: "a" } as never as {
    frameworkId: never;
    taskId: never;
    agentId: never;
  };
  return {
    time: asMillis(7),
    wall: asWallMillis(5),
    events: [{ kind: "TaskKillRequested", ...ids, policy }],
  };
}

function plainBytes(value: unknown): unknown {
  if (value instanceof Uint8Array) return [...value];
  if (Array.isArray(value)) return value.map(plainBytes);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, plainBytes(part)]));
}

describe("an entry", () => {
  it("round-trips with any message content", async () => {
    await fc.assert(
      fc.property(wire, (policy) => {
        const entry = killOf(policy);
        const bytes = encodeEntry(entry, FORMAT_VERSION);
        const decoded = decodeEntry(bytes);
        if (!decoded.ok) throw new Error(decoded.error.message);
        expect(plainBytes(decoded.value)).toEqual(plainBytes(entry));
        expect(encodeEntry(decoded.value, FORMAT_VERSION)).toEqual(bytes);
      }),
    );
  });

  it("has bytes that do not depend on what was packed before", async () => {
    await fc.assert(
      fc.property(wire, wire, (one, other) => {
        const first = encodeEntry(killOf(one), FORMAT_VERSION);
        encodeEntry(killOf(other), FORMAT_VERSION);
        expect(encodeEntry(killOf(one), FORMAT_VERSION)).toEqual(first);
      }),
    );
  });

  it("copies byte fields instead of returning views of the entry", () => {
    const decoded = decodeEntry(encodeEntry(killOf({ data: new Uint8Array([1, 2, 3]) }), FORMAT_VERSION));
    const [event] = decoded.ok ? decoded.value.events : [];
    const data = event?.kind === "TaskKillRequested" ? event.policy?.data : undefined;
    expect(data instanceof Uint8Array && [...data]).toEqual([1, 2, 3]);
    expect(data instanceof Uint8Array && data.buffer.byteLength).toBe(3);
  });

  it("of a newer format is rejected with the required version", () => {
    const bytes = packValue([FORMAT_VERSION + 1, 7, []]);
    expect(decodeEntry(bytes)).toMatchObject({
      ok: false,
      error: { kind: "unknown-format", version: FORMAT_VERSION + 1, supported: FORMAT_VERSION },
    });
  });

  it("with an unknown event is rejected with the event's name, even a property name of Object", () => {
    for (const kind of ["MoonLanded", "toString", "__proto__"]) {
      const decoded = decodeEntry(packValue([FORMAT_VERSION, 7, 0, [{ kind }]]));
      expect(decoded).toMatchObject({ ok: false, error: { kind: "unknown-event", event: kind } });
    }
  });

  it.each([
    ["empty", new Uint8Array()],
    ["a number", packValue(7)],
    ["missing its version", packValue(["x", 7, []])],
    ["missing its time", packValue([3, "x", []])],
    ["missing its events", packValue([3, 7, null])],
    ["missing an event's kind", packValue([3, 7, [{}]])],
    ["too long", packValue([3, 7, [], 1])],
    ["truncated", encodeEntry(new Cluster().log[0] ?? killOf({}), FORMAT_VERSION).slice(0, 20)],
  ])("that is %s is malformed", (_name, bytes) => {
    expect(decodeEntry(bytes)).toMatchObject({ ok: false, error: { kind: "malformed" } });
  });

  it("never throws, whatever the bytes", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        expect(typeof decodeEntry(bytes).ok).toBe("boolean");
        expect(typeof decodeSnapshot(bytes).ok).toBe("boolean");
      }),
    );
  });

  it("with corruption at any offset is decoded or rejected without throwing", async () => {
    const bytes = encodeEntry(clusterAfter([]).log[1] ?? killOf({}), FORMAT_VERSION);
    await fc.assert(
      fc.property(fc.nat({ max: bytes.length - 1 }), fc.nat({ max: 255 }), (at, byte) => {
        const damaged = bytes.slice();
        damaged[at] = byte;
        expect(typeof decodeEntry(damaged).ok).toBe("boolean");
      }),
      { numRuns: 500 },
    );
  });
});

describe("a snapshot", () => {
  it("round-trips to the same state and the same bytes", async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const { state } = clusterAfter(all);
        const bytes = encodeSnapshot(state);
        const restored = decodeSnapshot(bytes);
        if (!restored.ok) throw new Error(restored.error.message);
        expect(encodeSnapshot(restored.value)).toEqual(bytes);
        expect(digestOf(bytes)).toBe(digest(restored.value));
      }),
      { numRuns: 40 },
    );
  });

  it("digests differ when anything differs", () => {
    const { state } = clusterAfter([]);
    const before = digest(state);
    state.minted.offers += 1;
    expect(digest(state)).not.toBe(before);
    expect(before).toMatch(/^[0-9a-f]{64}$/);
  });

  it("of a newer format or with other data is rejected", () => {
    expect(decodeSnapshot(createPreamble(FORMAT_VERSION + 1))).toMatchObject({
      error: { kind: "unknown-format" },
    });
    expect(decodeSnapshot(packValue([FORMAT_VERSION, { clusterId: null }]))).toMatchObject({
      error: { kind: "malformed" },
    });
    expect(decodeSnapshot(encodeSnapshot(createClusterState())).ok).toBe(true);
  });
});

it.each([1, 2])("rejects entries and snapshots of the unreleased format %i", (version) => {
  const message = `written in format ${version} by a development build; this program reads formats 3 to ${FORMAT_VERSION}`;
  const error = { kind: "unknown-format", version, message };
  expect(decodeEntry(packValue([version, 7, []]))).toMatchObject({ error });
  expect(decodeSnapshot(createPreamble(version))).toMatchObject({ error });
});
