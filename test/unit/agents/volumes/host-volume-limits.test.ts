// The quotas, the durability and the errors of volumes on a real file system.

import {
  mkdirSync,
  mkdtempSync,
  readlinkSync,
  realpathSync,
  rmSync,
  statfsSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { createHostVolumes } from "../../../../src/agents/volumes/host-volumes.ts";

const VOLUME = { path: "volumes/roles/db/v1", mounted: false };

function setUp(isEnforcing?: boolean) {
  const work = realpathSync(mkdtempSync(join(tmpdir(), "tepui-volumes-")));
  onTestFinished(() => rmSync(work, { recursive: true }));
  const calls: string[] = [];
  const quotas = {
    createSubvolume: async () => calls.push("subvolume"),
    assignProject: async () => calls.push("project"),
    limit: async (_: string, megabytes: number) => calls.push(`limit ${megabytes}`),
  };
  return {
    work,
    calls,
    dir: join(work, VOLUME.path),
    volumes: createHostVolumes(work, quotas as never, isEnforcing),
  };
}

test("only a new volume gets a subvolume, and only an empty one a project", async () => {
  const { volumes, calls, dir } = setUp(true);
  await volumes.create(VOLUME, 5);
  await volumes.create(VOLUME, 6);
  writeFileSync(join(dir, "file"), "data");
  await volumes.create(VOLUME);
  expect(calls).toEqual(["subvolume", "project", "limit 5", "project", "limit 6", "limit 0"]);
  expect(await volumes.usage?.(VOLUME.path)).toBeGreaterThan(0);
});

test("an agent that does not enforce sizes lifts an earlier limit", async () => {
  const { volumes, calls } = setUp();
  await volumes.create(VOLUME, 5);
  expect(calls).toEqual(["limit 0"]);
});

test("syncs and closes every directory that a creation or a removal changes", async () => {
  const { volumes, work } = setUp();
  const sample = await open(work);
  await sample.close();
  const synced = new Map<FileHandle, string>();
  const sync = vi.spyOn(Object.getPrototypeOf(sample) as FileHandle, "sync");
  onTestFinished(() => sync.mockRestore());
  sync.mockImplementation(async function (this: FileHandle) {
    synced.set(this, relative(work, readlinkSync(`/proc/self/fd/${this.fd}`)));
  });
  await volumes.create(VOLUME);
  expect([...synced.values()]).toEqual(["volumes/roles/db", "volumes/roles", "volumes", ""]);
  await volumes.remove(VOLUME);
  expect([...synced.values()].at(-1)).toBe("volumes/roles/db");
  expect([...synced.keys()].filter(({ fd }) => fd !== -1)).toEqual([]);
});

test("two volumes can create their common parents at once", async () => {
  const { volumes } = setUp();
  const both = [VOLUME, { ...VOLUME, path: `${VOLUME.path}b` }].map((each) => volumes.create(each));
  await expect(Promise.all(both)).resolves.toHaveLength(2);
});

test("a volume below a file counts as removed, but one that cannot be examined does not", async () => {
  const { volumes, work, dir } = setUp();
  writeFileSync(join(work, "volumes"), "");
  await volumes.remove(VOLUME);
  const cause = { code: "ENOTDIR", path: join(work, "volumes/roles") };
  await expect(volumes.create(VOLUME)).rejects.toMatchObject({ cause });
  rmSync(join(work, "volumes"));
  symlinkSync("volumes", join(work, "volumes"));
  await expect(volumes.remove(VOLUME)).rejects.toThrow(
    `cannot remove the persistent volume at ${dir}: ELOOP`,
  );
});

test("reports the space of the work directory's disk, also before the first volume", async () => {
  const { volumes, work } = setUp();
  const { blocks, bsize, bavail } = statfsSync(work);
  const space = await volumes.space?.();
  expect(space?.sizeBytes).toBe(blocks * bsize);
  expect(space?.freeBytes).toBeGreaterThan(bavail);
  mkdirSync(join(work, "volumes"));
  expect((await volumes.space?.())?.sizeBytes).toBe(blocks * bsize);
});
