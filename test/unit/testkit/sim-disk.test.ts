// Interruptions and stalls of the simulated disk, and how they are canceled.
import { describe, expect, test } from "vitest";
import { seededRandom } from "../../../src/kernel/random.ts";
import { type Interruption, SimDisk } from "../../../src/testkit/virtual/sim-disk.ts";
import { VirtualClock } from "../log/virtual-clock.ts";

const MOMENTS = ["before", "within", "after"] as const;

interface Subject {
  readonly disk: SimDisk;
  readonly begin: () => Promise<unknown>;
  /** Runs one operation to completion. Rejects if it never completes. */
  readonly operate: () => Promise<unknown>;
  /** Runs until no events are left. */
  readonly rest: () => Promise<void>;
}

function subject(): Subject {
  const clock = new VirtualClock();
  const disk = new SimDisk({ random: seededRandom("interruptions"), clock });
  const process = disk.mount();
  const begin = (): Promise<unknown> => process.list("");
  return {
    disk,
    begin,
    operate: () => clock.until(begin()),
    rest: async () => {
      while (await clock.step());
    },
  };
}

function interruption(moment: Interruption["phase"], action: () => void): Interruption {
  return { operations: 0, phase: moment, microtasks: 3, action };
}

describe("an interruption", () => {
  test.each(MOMENTS)("fires once, %s an operation", async (moment) => {
    const { disk, operate, rest } = subject();
    let happened = 0;
    disk.interrupt(interruption(moment, () => happened++));
    await operate();
    await operate();
    await rest();
    expect(happened).toBe(1);
  });

  test.each(MOMENTS)("does not fire %s an operation once canceled", async (moment) => {
    const { disk, operate, rest } = subject();
    let happened = 0;
    disk.interrupt(interruption(moment, () => happened++));
    disk.interrupt(null);
    await operate();
    await rest();
    expect(happened).toBe(0);
  });

  test("does not fire on resume if it was canceled while its operation hung", async () => {
    const { disk, operate, rest } = subject();
    let happened = 0;
    disk.interrupt(interruption("after", () => happened++));
    disk.stall();
    const operation = operate().catch(() => "hangs");
    expect(await operation).toBe("hangs");
    disk.interrupt(null);
    disk.resume();
    await rest();
    expect(happened).toBe(0);
  });
});

describe("a hanging disk", () => {
  test("keeps hanging when a paused process resumes", async () => {
    const { disk, operate } = subject();
    disk.stall("pause");
    disk.stall("hang");
    disk.resume("pause");
    await expect(operate()).rejects.toThrow("can never settle");
  });

  test("does not wake a paused process when the hang ends", async () => {
    const { disk, operate } = subject();
    disk.stall("hang");
    disk.stall("pause");
    disk.resume("hang");
    await expect(operate()).rejects.toThrow("can never settle");
  });

  test("completes stalled operations once every cause is removed", async () => {
    const { disk, begin, rest } = subject();
    disk.stall("hang");
    disk.stall("pause");
    let completed = false;
    begin().then(() => {
      completed = true;
    });
    await rest();
    disk.resume("hang");
    await rest();
    expect(completed).toBe(false);
    disk.resume("pause");
    await rest();
    expect(completed).toBe(true);
  });
});
