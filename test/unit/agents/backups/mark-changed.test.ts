// Which files of a Ceph snapshot restic must read again. Hard links stand in for the inodes that a snapshot shares.
// Guards: data.
import { link, mkdir, mkdtemp, rm, stat, symlink, utimes, writeFile } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { trackChangesForSnapshot } from "../../../../src/agents/backups/source.ts";

const NAMES = ["kept", "replaced", "deleted \n-r"];

test.for([
  ["before", 60_000, NAMES.slice(1)],
  ["after", -60_000, NAMES],
] as const)("with all writes %s the sync", async ([, offsetMs, expected]) => {
  // On a disk, the sync would wait for the writes of other tests.
  const root = await mkdtemp(`/dev/shm/tepui-marks-`);
  onTestFinished(() => rm(root, { recursive: true }));
  const [live, snapshot] = [`${root}/live/data`, `${root}/snapshot/data`];
  for (const dir of [`${live}/dir`, snapshot]) await mkdir(dir, { recursive: true });
  // What is a directory in the volume now led out of it at the time of the snapshot.
  await symlink(root, `${snapshot}/dir`);
  const names = [...NAMES, "dir/outside"];
  for (const name of names)
    await writeFile(`${snapshot}/${name}`, "").then(() => utimes(`${snapshot}/${name}`, 0, 0));
  await link(`${snapshot}/kept`, `${live}/kept`);
  for (const name of ["replaced", "dir/outside"]) await writeFile(`${live}/${name}`, "");

  const clock = { wallMs: () => Date.now() + offsetMs } as never;
  const mark = await trackChangesForSnapshot(`${root}/live`, clock, new AbortController().signal);
  await mark(`${root}/snapshot`);
  const stats = await Promise.all(names.map((name) => stat(`${snapshot}/${name}`)));
  expect(names.filter((_, index) => stats[index]?.atimeMs !== 0)).toEqual(expected);
  expect(stats.map(({ mtimeMs }) => mtimeMs)).toEqual([0, 0, 0, 0]);
});
