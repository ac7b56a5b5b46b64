// Checkpoints are written after their commit, one at a time and with pauses, and report their digests.
import { describe, expect, test } from "vitest";
import { asId, asIndex, asMillis, asWallMillis } from "../../../src/kernel/ids.ts";
import type { Clock } from "../../../src/kernel/ports.ts";
import { Checkpoints } from "../../../src/master/checkpoints/checkpoints.ts";
import { createReplica } from "../../../src/master/replica.ts";
import { encodeEntry } from "../../../src/state/codec.ts";
import type { Event } from "../../../src/state/events.ts";
import { OLDEST_FORMAT_WRITTEN } from "../../../src/state/format.ts";
import { digest, digestOf } from "../../../src/state/snapshot.ts";
import { VirtualClock } from "../raft/support/virtual-clock.ts";
import { frameworkSpec } from "../state/support/cluster.ts";

class Rig {
  readonly clock = new VirtualClock();
  readonly units: number;
  readonly replica;
  readonly checkpoints: Checkpoints;
  readonly digests: [number, string][] = [];
  readonly saved: { readonly index: number; bytes: Uint8Array | null }[] = [];
  readonly failures: unknown[] = [];
  /** Simulates a newer snapshot, so that the chunks are never read. */
  superseded = false;
  broken = false;

  constructor(units: number) {
    this.units = units;
    this.replica = createReplica(this.clock, () => undefined, { chunkUnitsMax: units });
    this.checkpoints = new Checkpoints(
      {
        replica: this.replica,
        clock: this.clock,
        save: (index, chunks) => this.#save(index, chunks),
        onDigest: (index, value) => void this.digests.push([index, value]),
        onFailure: (error) => void this.failures.push(error),
      },
      asIndex(0),
    );
  }

  /**
   * Applies an entry that adds a framework.
   * @returns the digest of the resulting state
   */
  entry(): string {
    const index = asIndex(this.replica.index() + 1);
    this.replica.applyEntry(index, payloadOf(index));
    return digest(this.replica.state(), this.units);
  }

  async #save(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.broken) throw new Error("no space");
    if (this.superseded) return;
    const save = { index, bytes: null as Uint8Array | null };
    this.saved.push(save);
    const all: Uint8Array[] = [];
    for await (const chunk of chunks) all.push(chunk);
    save.bytes = Buffer.concat(all);
  }
}

function payloadOf(index: number): Uint8Array {
  const events = [subscribed(index)];
  return encodeEntry({ time: asMillis(index), wall: asWallMillis(index), events }, OLDEST_FORMAT_WRITTEN);
}

function subscribed(number: number): Event {
  return {
    kind: "FrameworkSubscribed",
    frameworkId: asId(`f${number}`),
    minted: true,
    spec: frameworkSpec({}),
    suppressedRoles: [],
    streamId: asId(`s${number}`),
    replacedStreamId: null,
  };
}

describe("a checkpoint", () => {
  test("waits for its entry to commit and captures the state at that entry", async () => {
    const rig = new Rig(1);
    const expected = rig.entry();
    rig.checkpoints.onDue(false);
    rig.entry();
    rig.checkpoints.onCommitted(asIndex(0));
    await rig.clock.advance(50);
    expect(rig.saved).toEqual([]);
    rig.checkpoints.onCommitted(asIndex(2));
    rig.entry();
    await rig.clock.advance(50);
    expect(rig.saved.map(({ index, bytes }) => [index, digestOf(bytes ?? new Uint8Array())])).toEqual([
      [1, expected],
    ]);
    expect(rig.digests).toEqual([[1, expected]]);
  });

  test("reports its digest at the commit if it was encoded at once", async () => {
    const rig = new Rig(256);
    const expected = rig.entry();
    rig.checkpoints.onDue(true);
    expect(rig.digests).toEqual([]);
    rig.checkpoints.onCommitted(asIndex(1));
    expect(rig.digests).toEqual([[1, expected]]);
  });

  test("causes checkpoints that fall due during its encoding to be skipped", async () => {
    const rig = new Rig(1);
    rig.entry();
    rig.checkpoints.onDue(true);
    rig.checkpoints.onCommitted(asIndex(1));
    rig.entry();
    rig.checkpoints.onDue(true);
    rig.checkpoints.onCommitted(asIndex(2));
    await rig.clock.advance(100);
    rig.entry();
    rig.checkpoints.onDue(true);
    rig.checkpoints.onCommitted(asIndex(3));
    await rig.clock.advance(100);
    expect(rig.saved.map(({ index }) => index)).toEqual([1, 3]);
    expect(rig.digests.map(([index]) => index)).toEqual([1, 3]);
  });

  test("is replaced by a newer one in the same tick on a follower, but not on a leader", () => {
    for (const [committed, index] of [
      [true, 2],
      [false, 1],
    ] as const) {
      const rig = new Rig(256);
      for (let i = 0; i < 2; i++) {
        rig.entry();
        rig.checkpoints.onDue(committed);
      }
      rig.checkpoints.onCommitted(asIndex(2));
      expect(rig.saved.map((save) => save.index)).toEqual([index]);
    }
  });

  test("is dropped if it may never commit or a restored snapshot covers it", async () => {
    const rig = new Rig(1);
    rig.entry();
    rig.checkpoints.onDue(false);
    rig.checkpoints.dropPending();
    rig.checkpoints.onCommitted(asIndex(1));
    rig.checkpoints.onDue(false);
    rig.checkpoints.onRestored(asIndex(1));
    rig.checkpoints.onCommitted(asIndex(1));
    await rig.clock.advance(50);
    expect(rig.saved).toEqual([]);
    rig.entry();
    rig.checkpoints.onDue(true);
    rig.checkpoints.onCommitted(asIndex(2));
    expect(rig.saved.map(({ index }) => index)).toEqual([2]);
  });

  test("has no digest if its chunks are never read, and does not block the next one", async () => {
    const rig = new Rig(1);
    rig.entry();
    rig.superseded = true;
    rig.checkpoints.onDue(true);
    rig.checkpoints.onCommitted(asIndex(1));
    await rig.clock.advance(50);
    expect(rig.digests).toEqual([]);
    rig.superseded = false;
    const expected = rig.entry();
    rig.checkpoints.onDue(true);
    rig.checkpoints.onCommitted(asIndex(2));
    await rig.clock.advance(50);
    expect(rig.digests).toEqual([[2, expected]]);
  });

  test("reports a failure if it cannot be written", async () => {
    const rig = new Rig(1);
    rig.entry();
    rig.broken = true;
    rig.checkpoints.onDue(true);
    rig.checkpoints.onCommitted(asIndex(1));
    await rig.clock.advance(50);
    expect(rig.failures).toEqual([new Error("no space")]);
  });
});

test("a checkpoint takes fewer and longer steps when its pauses last too long", async () => {
  const stepsWith = async (lateMs: number): Promise<number> => {
    const rig = new Rig(1);
    const expected = Array.from({ length: 10 }, () => rig.entry()).at(-1);
    let now = 0;
    // Each reading of the clock, and so each chunk, takes a tenth of a millisecond.
    const clock: Clock = {
      wallMs: () => asMillis(0),
      monotonicMs() {
        now += 0.1;
        return asMillis(now);
      },
      after(ms, action) {
        now += ms + lateMs;
        queueMicrotask(action);
        return { cancel: () => undefined };
      },
    };
    const steps = await new Promise<Uint8Array[]>((resolve, reject) => {
      const save = async (_: unknown, chunks: AsyncIterable<Uint8Array>) => {
        const all: Uint8Array[] = [];
        for await (const chunk of chunks) all.push(chunk);
        resolve(all);
      };
      const options = { replica: rig.replica, clock, save, onDigest: () => undefined, onFailure: reject };
      const checkpoints = new Checkpoints(options, asIndex(0));
      checkpoints.onDue(true);
      checkpoints.onCommitted(rig.replica.index());
    });
    expect(digestOf(Buffer.concat(steps))).toBe(expected);
    return steps.length;
  };
  expect(await stepsWith(0)).toBeGreaterThan(30);
  expect(await stepsWith(20)).toBeLessThan(5);
});
