// The checkpoint journal: batches are atomic across crashes.
// Guards: data.

import { unpack } from "msgpackr";
import { describe, expect, test } from "vitest";
import {
  type Change,
  CheckpointCorruptionError,
  openCheckpoints,
  packRecord,
} from "../../../../src/agents/checkpoints/checkpoints.ts";
import { CHECKPOINT_COMPACT_BYTES_MIN, CHECKPOINT_PREALLOCATE_BYTES } from "../../../../src/agents/limits.ts";
import { fc } from "../../../support/seeded.ts";
import { MemoryDisk } from "../rig/memory-disk.ts";
import { settled } from "../rig/virtual-clock.ts";

const alive = () => true;

function change(key: string, value: unknown): Change {
  return [key, value === null ? null : packRecord(value)];
}

/** Returns the journal's bytes without the preallocated space. */
function journalBytes(disk: MemoryDisk): Uint8Array {
  const bytes = disk.bytesOf("checkpoints/checkpoints-1") ?? expect.fail();
  return bytes.slice(0, bytes.findLastIndex((byte) => byte !== 0) + 1);
}

async function contents(disk: MemoryDisk): Promise<Record<string, unknown>> {
  const checkpoints = await openCheckpoints(disk.mount(alive));
  return Object.fromEntries([...checkpoints.recovered].sort());
}

test("recovers the latest record of each key and omits deleted keys", async () => {
  const disk = new MemoryDisk();
  const checkpoints = await openCheckpoints(disk.mount(alive));
  await checkpoints.commit([change("a", { n: 1n }), change("b", Uint8Array.of(1, 2))]);
  await checkpoints.commit([change("a", { n: 2n, t: "x" }), change("b", null)]);
  expect(await contents(disk)).toEqual({ a: { n: 2n, t: "x" } });
});

test("discards a torn final batch at any offset", async () => {
  const disk = new MemoryDisk();
  const checkpoints = await openCheckpoints(disk.mount(alive));
  await checkpoints.commit([change("a", 1)]);
  const whole = journalBytes(disk).length;
  await checkpoints.commit([change("a", 2), change("b", 3)]);
  const bytes = journalBytes(disk);
  for (let length = whole; length < bytes.length; length++) {
    const file = await disk.mount(alive).open("checkpoints/checkpoints-1");
    await file.truncate(0);
    await file.write(0, bytes.subarray(0, length));
    expect(await contents(disk)).toEqual({ a: 1 });
  }
});

test("rejects corruption before the last batch", async () => {
  const disk = new MemoryDisk();
  const checkpoints = await openCheckpoints(disk.mount(alive));
  await checkpoints.commit([change("a", "first")]);
  await checkpoints.commit([change("b", "second")]);
  const size = journalBytes(disk).length;
  for (let at = 0; at < size / 2 - 1; at++) {
    const file = await disk.mount(alive).open("checkpoints/checkpoints-1");
    const before = await file.read(at, 1);
    await file.write(at, Uint8Array.of((before[0] ?? 0) ^ 0xff));
    await expect(openCheckpoints(disk.mount(alive))).rejects.toThrow(CheckpointCorruptionError);
    await file.write(at, before);
  }
  expect(await contents(disk)).toEqual({ a: "first", b: "second" });
});

test("compacts obsolete records away", async () => {
  const disk = new MemoryDisk();
  const checkpoints = await openCheckpoints(disk.mount(alive));
  const large = new Uint8Array(CHECKPOINT_COMPACT_BYTES_MIN / 4);
  await checkpoints.commit([change("kept", "x")]);
  for (let i = 0; i < 12; i++) await checkpoints.commit([change("a", large)]);
  await checkpoints.commit([change("a", i("done"))]);
  const journals = disk.paths().filter((path) => path !== "checkpoints/spare");
  const sizes = journals.map((path) => disk.bytesOf(path)?.length ?? 0);
  expect(sizes).toHaveLength(1);
  expect(sizes[0]).toBeLessThan(2 * CHECKPOINT_COMPACT_BYTES_MIN);
  expect(await contents(disk)).toEqual({ kept: "x", a: { i: "done" } });
});

test("uses preallocated space on a full disk, then waits for free space", async () => {
  const disk = new MemoryDisk();
  const waits: (() => void)[] = [];
  const waitForSpace = () => new Promise<void>((resolve) => void waits.push(resolve));
  const checkpoints = await openCheckpoints(disk.mount(alive), waitForSpace);
  await checkpoints.commit([change("a", "begun")]);
  disk.bytesMax = 0;
  await checkpoints.commit([change("a", "ended")]);
  expect(await contents(disk)).toEqual({ a: "ended" });

  const large = new Uint8Array(CHECKPOINT_PREALLOCATE_BYTES);
  const commit = checkpoints.commit([change("b", large)]);
  await settled();
  expect(waits).toHaveLength(1);
  expect(await contents(disk)).toEqual({ a: "ended" });
  disk.bytesMax = Number.POSITIVE_INFINITY;
  waits[0]?.();
  await commit;
  expect(await contents(disk)).toEqual({ a: "ended", b: large });
});

test("keeps committing on a full disk after the preallocated space is used up, also across crashes", async () => {
  const record = (n: number) => ({ n, padding: "x".repeat(CHECKPOINT_PREALLOCATE_BYTES / 4) });
  for (let crashAt = 1, hasFinished = false; !hasFinished; crashAt++) {
    const disk = new MemoryDisk();
    let [isAlive, committed] = [true, 0];
    const mounted = disk.mount(() => isAlive);
    const checkpoints = await openCheckpoints(mounted, () => expect.fail("waited for space"));
    await checkpoints.commit([change("kept", "x"), change("a", record(0))]);
    disk.bytesMax = 0;
    disk.operations = 0;
    hasFinished = await new Promise<boolean>((resolve, reject) => {
      disk.beforeOperation = (operation) => {
        if (operation !== crashAt) return;
        isAlive = false;
        resolve(false);
      };
      const commitAll = async () => {
        for (; committed < 12; committed++) await checkpoints.commit([change("a", record(committed + 1))]);
      };
      commitAll().then(() => resolve(true), reject);
    });
    disk.beforeOperation = () => undefined;
    disk.losePower(0);
    const { kept, a } = (await contents(disk)) as { kept: string; a: { n: number } };
    expect([kept, [committed, committed + 1].includes(a.n)]).toEqual(["x", true]);
  }
});

function i(text: string): { readonly i: string } {
  return { i: text };
}

describe("a crash at any operation", () => {
  const batch = fc.array(fc.tuple(fc.constantFrom("a", "b", "c"), fc.option(fc.nat(9))), {
    minLength: 1,
    maxLength: 4,
  });

  test("preserves the committed batches, and possibly the one in progress", async () => {
    await fc.assert(
      fc.property(
        fc.array(batch, { maxLength: 6 }),
        fc.integer({ min: 1, max: 30 }),
        fc.double({ min: 0, max: 1, noNaN: true }),
        async (batches, crashAt, keptFraction) => {
          const disk = new MemoryDisk();
          let isAlive = true;
          disk.beforeOperation = (operation) => {
            if (operation !== crashAt) return;
            isAlive = false;
            disk.losePower(keptFraction);
          };
          let done = 0;
          void commitAll(
            disk,
            batches,
            () => isAlive,
            () => done++,
          );
          await settled();
          const allowed = [batches.slice(0, done), batches.slice(0, done + 1)].map(modelOf);
          expect(allowed).toContainEqual(await contents(disk));
        },
      ),
      { numRuns: 200 },
    );
  });

  type Batch = readonly (readonly [string, number | null])[];

  async function commitAll(
    disk: MemoryDisk,
    batches: readonly Batch[],
    isAlive: () => boolean,
    onDone: () => void,
  ) {
    const checkpoints = await openCheckpoints(disk.mount(isAlive));
    for (const each of batches) {
      await checkpoints.commit(each.map(([key, value]) => change(key, value)));
      onDone();
    }
  }

  function modelOf(batches: readonly Batch[]): Record<string, unknown> {
    const model = new Map<string, number>();
    for (const [key, value] of batches.flat()) {
      if (value === null) model.delete(key);
      else model.set(key, value);
    }
    return Object.fromEntries([...model].sort());
  }
});

test("packs records as plain msgpack", () => {
  expect(unpack(packRecord({ a: [1, "x"] }))).toEqual({ a: [1, "x"] });
});
