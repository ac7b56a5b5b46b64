// Interruptions and stalls of the simulated disk, how they are canceled, and disk images.
import { describe, expect, test } from "vitest";
import type { DiskFile } from "../../../src/kernel/ports.ts";
import { seededRandom } from "../../../src/kernel/random.ts";
import { type Interruption, SimDisk } from "../../../src/testkit/virtual/sim-disk.ts";
import { VirtualClock } from "../log/virtual-clock.ts";

const PHASES = ["before", "within", "after"] as const;

interface Fixture {
  readonly disk: SimDisk;
  readonly startOperation: () => Promise<unknown>;
  /** Runs one operation to completion. Rejects if it never completes. */
  readonly runOperation: () => Promise<unknown>;
  /** Runs until no events are left. */
  readonly runUntilIdle: () => Promise<void>;
}

function createFixture(): Fixture {
  const clock = new VirtualClock();
  const disk = new SimDisk({ random: seededRandom("interruptions"), clock });
  const process = disk.mount();
  const startOperation = (): Promise<unknown> => process.list("");
  return {
    disk,
    startOperation,
    runOperation: () => clock.until(startOperation()),
    runUntilIdle: async () => {
      while (await clock.step());
    },
  };
}

function interruption(phase: Interruption["phase"], action: () => void): Interruption {
  return { operations: 0, phase, microtasks: 3, action };
}

describe("an interruption", () => {
  test.each(PHASES)("fires once, %s an operation", async (phase) => {
    const { disk, runOperation, runUntilIdle } = createFixture();
    let fired = 0;
    disk.interrupt(interruption(phase, () => fired++));
    await runOperation();
    await runOperation();
    await runUntilIdle();
    expect(fired).toBe(1);
  });

  test.each(PHASES)("does not fire %s an operation once canceled", async (phase) => {
    const { disk, runOperation, runUntilIdle } = createFixture();
    let fired = 0;
    disk.interrupt(interruption(phase, () => fired++));
    disk.interrupt(null);
    await runOperation();
    await runUntilIdle();
    expect(fired).toBe(0);
  });

  test("does not fire on resume if it was canceled while its operation hung", async () => {
    const { disk, runOperation, runUntilIdle } = createFixture();
    let fired = 0;
    disk.interrupt(interruption("after", () => fired++));
    disk.stall();
    const operation = runOperation().catch(() => "hangs");
    expect(await operation).toBe("hangs");
    disk.interrupt(null);
    disk.resume();
    await runUntilIdle();
    expect(fired).toBe(0);
  });
});

describe("a hanging disk", () => {
  test("keeps hanging when a paused process resumes", async () => {
    const { disk, runOperation } = createFixture();
    disk.stall("pause");
    disk.stall("hang");
    disk.resume("pause");
    await expect(runOperation()).rejects.toThrow("can never settle");
  });

  test("does not wake a paused process when the hang ends", async () => {
    const { disk, runOperation } = createFixture();
    disk.stall("hang");
    disk.stall("pause");
    disk.resume("hang");
    await expect(runOperation()).rejects.toThrow("can never settle");
  });

  test("completes stalled operations once every cause is removed", async () => {
    const { disk, startOperation, runUntilIdle } = createFixture();
    disk.stall("hang");
    disk.stall("pause");
    let completed = false;
    startOperation().then(() => {
      completed = true;
    });
    await runUntilIdle();
    disk.resume("hang");
    await runUntilIdle();
    expect(completed).toBe(false);
    disk.resume("pause");
    await runUntilIdle();
    expect(completed).toBe(true);
  });
});

describe("an image", () => {
  const changes: readonly [string, (disk: SimDisk, file: DiskFile) => Promise<void>][] = [
    ["a write", (_disk, file) => file.write(1, Uint8Array.of(9))],
    ["a truncation", (_disk, file) => file.truncate(1)],
    ["corruption", async (disk) => disk.corrupt("file", 1, 0xff)],
  ];

  test.each(changes)("is not changed by %s, before or after it is restored", async (_name, change) => {
    const clock = new VirtualClock();
    const disk = new SimDisk({ random: seededRandom("images"), clock });
    const open = (): Promise<DiskFile> => clock.until(disk.mount().open("file"));
    const bytes = Uint8Array.of(1, 2, 3);
    await clock.until((await open()).write(0, bytes));
    const image = disk.image();
    for (let round = 0; round < 2; round++) {
      const file = await open();
      await clock.until(change(disk, file).then(() => file.sync()));
      expect(disk.bytesOf("file")).not.toEqual(bytes);
      disk.restore(image);
      disk.crash();
      expect(disk.bytesOf("file")).toEqual(bytes);
    }
  });
});
