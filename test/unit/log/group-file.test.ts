// The group file, which survives corruption or loss of the log.
import { describe, expect, it } from "vitest";
import { LogCorruptionError } from "../../../src/log/index.ts";
import { entries, Machine, vote } from "./fixture.ts";

const ONE = "1".repeat(32);
const TWO = "2".repeat(32);

async function writeLogWithGroups(machine: Machine, ...names: string[]): Promise<void> {
  const { log } = await machine.open();
  await machine.run(log.append({ hardState: vote(1, "m1"), entries: entries(1, 20) }));
  for (const name of names) await machine.run(log.writeGroup(name));
  await machine.run(log.close());
}

describe("the group id of a log", () => {
  it("is the last value written", async () => {
    const machine = new Machine();
    expect((await machine.open()).group).toBeUndefined();
    await writeLogWithGroups(new Machine());
    const other = new Machine();
    await writeLogWithGroups(other, ONE, TWO);
    expect((await other.open()).group).toBe(TWO);
  });

  it("is either the old or the new value after a crash at any point", async () => {
    const seen = new Set<string | undefined>();
    for (let steps = 0; steps < 20; steps++) {
      const machine = new Machine(steps, { latencyMs: { low: 1, high: 2 } });
      const { log } = await machine.open();
      await machine.run(log.writeGroup(ONE));
      log.writeGroup(TWO).catch(() => undefined);
      for (let step = 0; step < steps; step++) await machine.clock.step();
      machine.sim.crash();
      seen.add((await machine.open()).group);
    }
    expect(seen).toEqual(new Set([ONE, TWO]));
  });

  it("is known even if the log is corrupt", async () => {
    const machine = new Machine();
    await writeLogWithGroups(machine, ONE);
    const [segment] = machine.segments();
    machine.sim.corrupt(segment as string, 600, 1);
    const opened = await machine.open("cut");
    expect([opened.hardState.healing, opened.group]).toEqual([true, ONE]);
  });

  it("marks an otherwise empty directory as having lost its data", async () => {
    const machine = new Machine();
    await writeLogWithGroups(machine, ONE);
    const disk = machine.sim.mount();
    for (const path of machine.sim.paths().filter((each) => !each.endsWith("/group")))
      await machine.run(disk.remove(path));
    await expect(machine.open("cut")).rejects.toThrow(LogCorruptionError);
    await expect(machine.open()).rejects.toThrow(/belongs to group 1111/);
  });

  it("is ignored if it is unreadable", async () => {
    for (const at of [0, 8, 9, 10, 200, 510]) {
      const machine = new Machine();
      await writeLogWithGroups(machine, ONE);
      machine.sim.corrupt("log/group", at, 4);
      const opened = await machine.open();
      expect([opened.group, opened.log.lastIndex, opened.repaired]).toEqual([undefined, 20, []]);
    }
    const machine = new Machine();
    await writeLogWithGroups(machine, ONE);
    machine.sim.failNext("read", "log/group");
    expect((await machine.open()).group).toBeUndefined();
  });
});
