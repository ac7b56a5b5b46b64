// Persistence of the commit index, and detection of the last entry of a corrupt log.
import { describe, expect, it } from "vitest";
import { asIndex } from "../../../src/kernel/ids.ts";
import { SECTOR_BYTES } from "../../../src/log/wal/format.ts";
import { entries, entry, Machine, point, stateAt, vote } from "./fixture.ts";

async function crashAndReopen(machine: Machine) {
  machine.sim.crash();
  return machine.open();
}

describe("the commit index", () => {
  it("is restored as the highest value written, with or without entries", async () => {
    const machine = new Machine("commit");
    const first = await machine.open();
    expect(first.commit).toBe(0);
    await machine.run(first.log.append({ entries: entries(1, 5), commit: asIndex(3) }));
    const second = await crashAndReopen(machine);
    expect(second.commit).toBe(3);
    await machine.run(second.log.append({ commit: asIndex(5) }));
    await machine.run(second.log.append({ commit: asIndex(4), entries: [entry(6)] }));
    expect((await crashAndReopen(machine)).commit).toBe(5);
  });

  it("survives compaction of the segments that contained it", async () => {
    const machine = new Machine("commit in segments");
    const { log } = await machine.open();
    await machine.run(log.append({ entries: entries(1, 5), commit: asIndex(5) }));
    for (let index = 6; index <= 30; index++)
      await machine.run(log.append({ entries: [entry(index, 1, 900)] }));
    await machine.run(log.writeSnapshot(point(29), [stateAt(point(29))]));
    await machine.run(log.compact(asIndex(30)));
    expect((await crashAndReopen(machine)).commit).toBe(5);
  });

  it("never exceeds the last index", async () => {
    const machine = new Machine("commit and cut");
    const { log } = await machine.open();
    await machine.run(log.append({ entries: entries(1, 4) }));
    await machine.run(log.append({ entries: entries(5, 9, 1, 900), commit: asIndex(9) }));
    await machine.run(log.append({ entries: [entry(10)] }));
    machine.sim.kill();
    machine.sim.corrupt(machine.segments()[0] as string, 3 * SECTOR_BYTES, 8);
    const opened = await machine.open("cut");
    expect(opened.commit).toBeLessThanOrEqual(opened.log.lastIndex);
  });
});

describe("the last entry of a corrupt log", () => {
  async function createCorruptLog(inTail: boolean) {
    const machine = new Machine("lost end");
    const { log } = await machine.open();
    await machine.run(log.append({ hardState: vote(2, "a") }));
    for (let index = 1; index <= 8; index++) await machine.run(log.append({ entries: [entry(index, 2)] }));
    machine.sim.kill();
    const [segment] = machine.segments() as [string];
    const batches = machine.bytesOf(segment).length / SECTOR_BYTES;
    machine.sim.corrupt(segment, (inTail ? batches - 1 : 4) * SECTOR_BYTES + 70, 1);
    return machine;
  }

  it("is known if the corruption precedes it, across restarts, until the repair is complete", async () => {
    const machine = await createCorruptLog(false);
    const lost = { ...vote(2, "a", true), lostEnd: point(8, 2) };
    const { log, hardState } = await machine.open("cut");
    expect(hardState).toEqual(lost);
    expect(log.lastIndex).toBeLessThan(8);
    await machine.run(log.append({ entries: [entry(log.lastIndex + 1, 2)] }));
    const again = await crashAndReopen(machine);
    expect(again.hardState).toEqual(lost);
    await machine.run(again.log.append({ hardState: vote(3, "b", false) }));
    expect((await crashAndReopen(machine)).hardState).toEqual(vote(3, "b"));
  });

  it("is unknown if the last write is corrupt", async () => {
    const machine = await createCorruptLog(true);
    expect((await machine.open("cut")).hardState).toEqual(vote(2, "a", true));
  });
});
