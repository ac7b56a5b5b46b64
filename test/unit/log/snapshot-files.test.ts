// Which files of the snapshot directory are deleted, and which snapshot counts as valid.

import { dirname } from "node:path";
import { expect, test } from "vitest";
import { findSnapshot, pruneSnapshots, removeTemporaries } from "../../../src/log/snapshots/files.ts";
import { snapshotName } from "../../../src/log/snapshots/format.ts";
import { entries, Machine, point, stateAt } from "./fixture.ts";

const name = (index: number, term: number) => snapshotName(point(index, term));

function diskWith(names: string[], error?: Error) {
  const calls: string[] = [];
  const disk = {
    list: async () => names,
    open: () => Promise.reject(error),
    remove: async (path: string) => calls.push(path),
    syncDirectory: async (path: string) => calls.push(`sync ${path}`),
  };
  return { disk: disk as never, calls };
}

test("prunes the oldest snapshots first, by index and then by term, and syncs only after a removal", async () => {
  const { disk, calls } = diskWith([name(5, 1), name(9, 1), "notes", name(2, 3), name(5, 2)]);
  await pruneSnapshots(disk, "d", 4);
  expect(calls).toEqual([]);
  await pruneSnapshots(disk, "d", 2);
  expect(calls).toEqual([`d/${name(2, 3)}`, `d/${name(5, 1)}`, "sync d"]);
});

test("removes the temporary files of snapshots only", async () => {
  const { disk, calls } = diskWith([name(1, 1), `${name(2, 1)}.tmp`, "other.tmp"]);
  await removeTemporaries(disk, "d");
  expect(calls).toEqual([`d/${name(2, 1)}.tmp`]);
});

test("a bad sector makes a snapshot corrupt, but a denied access does not", async () => {
  const find = (code: string) =>
    findSnapshot(diskWith([name(2, 1)], Object.assign(new Error(code), { code })).disk, "d");
  const error = { message: expect.stringContaining("read error: EIO") };
  expect(await find("EIO")).toMatchObject({ newest: undefined, corrupt: [{ index: 2, term: 1, error }] });
  await expect(find("EACCES")).rejects.toThrow("EACCES");
});

test.each([name(3, 1), name(2, 2)])("a snapshot under the wrong name %s is corrupt", async (wrong) => {
  const machine = new Machine();
  const { log } = await machine.open();
  await machine.run(log.append({ entries: entries(1, 3) }));
  await machine.run(log.writeSnapshot(point(2), [stateAt(point(2), 10)]));
  const [disk, path = ""] = [machine.sim.mount(), machine.sim.paths().find((each) => each.endsWith(".snap"))];
  await machine.run(disk.rename(path, `${dirname(path)}/${wrong}`));
  const { corrupt } = await machine.run(findSnapshot(disk, dirname(path)));
  expect(corrupt[0]?.error.message).toContain("the header does not match the file name");
});
