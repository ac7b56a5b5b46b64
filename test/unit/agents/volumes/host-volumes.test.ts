// Volumes on a real file system: removal deletes everything inside a volume and nothing outside it.
import { constants } from "node:fs";
import {
  mkdir,
  mkdtemp,
  open,
  readdir,
  readFile,
  readlink,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { VolumeMount } from "../../../../src/agents/runtime.ts";
import { mountPoints } from "../../../../src/agents/runtimes/mount-points.ts";
import { linkVolumes, prepareVolumes } from "../../../../src/agents/runtimes/volumes.ts";
import { createHostVolumes } from "../../../../src/agents/volumes/host-volumes.ts";

const LOCATION = { path: "volumes/roles/eng ads/v1", mounted: false };

let work: string;
let outside: string;
let dir: string;

beforeEach(async () => {
  const root = await mkdtemp(join(tmpdir(), "tepui-volumes-"));
  work = join(root, "work");
  outside = join(root, "outside");
  dir = join(work, LOCATION.path);
  await mkdir(outside);
  await writeFile(join(outside, "file"), "outside");
});

afterEach(() => rm(join(work, ".."), { recursive: true, force: true }));

test.each([true, false])(
  "the path of a Ceph volume is neither created nor removed (mounted: %s)",
  async (mounted) => {
    const [volumes, location] = [createHostVolumes(work), { path: "volumes/rbd/image", mounted }];
    await expect(volumes.create(location)).rejects.toThrow("Ceph volume");
    await mkdir(join(work, location.path, "data"), { recursive: true });
    await expect(volumes.remove(location)).rejects.toThrow("Ceph volume");
    expect(await readdir(join(work, location.path))).toEqual(["data"]);
  },
);

describe("a volume", () => {
  test("is created with its parents, and keeps its contents when created again", async () => {
    const volumes = createHostVolumes(work);
    await volumes.create(LOCATION);
    await writeFile(join(dir, "file"), "data");
    await volumes.create(LOCATION);
    expect(await readFile(join(dir, "file"), "utf8")).toBe("data");
    expect(volumes.absolute(LOCATION.path)).toBe(dir);
    expect(volumes.absolute("/mnt/disk/volumes/roles/r/v")).toBe("/mnt/disk/volumes/roles/r/v");
  });

  test("is not created over an existing file or symlink", async () => {
    const volumes = createHostVolumes(work);
    await mkdir(join(dir, ".."), { recursive: true });
    await symlink(outside, dir);
    await expect(volumes.create(LOCATION)).rejects.toThrow("cannot create the persistent volume");
    await volumes.remove(LOCATION);
    expect(await readdir(outside)).toEqual(["file"]);
    await writeFile(dir, "");
    await expect(volumes.create(LOCATION)).rejects.toThrow("cannot create the persistent volume");
  });

  test("may be below a symlink that the operator created", async () => {
    await symlink(outside, join(work, "..", "disk"));
    const location = { path: join(work, "..", "disk", "volumes/roles/r/v"), mounted: false };
    await createHostVolumes(work).create(location);
    expect((await stat(join(outside, "volumes/roles/r/v"))).isDirectory()).toBe(true);
  });

  test("is removed with its contents, idempotently", async () => {
    const volumes = createHostVolumes(work);
    await volumes.create(LOCATION);
    await mkdir(join(dir, "a/b/c"), { recursive: true });
    for (const name of ["x", "a/x", "a/b/x", "a/b/c/x"]) await writeFile(join(dir, name), "data");
    await volumes.remove(LOCATION);
    await volumes.remove(LOCATION);
    expect(await readdir(join(dir, ".."))).toEqual([]);
  });

  test("is removed without following any symlink", async () => {
    const volumes = createHostVolumes(work);
    await volumes.create(LOCATION);
    await mkdir(join(dir, "deep/er"), { recursive: true });
    for (const name of ["link", "deep/link", "deep/er/link"]) await symlink(outside, join(dir, name));
    await symlink(join(outside, "file"), join(dir, "deep/file"));
    await volumes.remove(LOCATION);
    expect(await readFile(join(outside, "file"), "utf8")).toBe("outside");
    expect(await readdir(join(dir, ".."))).toEqual([]);
  });

  test("is removed even if its tree is deeper than the maximum path length", async () => {
    const volumes = createHostVolumes(work);
    await volumes.create(LOCATION);
    await makeDeep(dir, 60);
    await volumes.remove(LOCATION);
    expect(await readdir(join(dir, ".."))).toEqual([]);
  });

  test("is removed even if it contains invalid UTF-8 names or the names that the removal uses", async () => {
    const volumes = createHostVolumes(work);
    await volumes.create(LOCATION);
    const invalidName = Buffer.concat([Buffer.from(`${dir}/`), Buffer.from([0xff, 0xfe, 0x80])]);
    await mkdir(invalidName);
    await writeFile(Buffer.concat([invalidName, Buffer.from([0x2f, 0xc3])]), "data");
    await writeFile(join(dir, ".tepui-removed-0"), "data");
    await mkdir(join(dir, ".tepui-removed-1/x"), { recursive: true });
    await mkdir(join(dir, "a/b/c/d"), { recursive: true });
    await volumes.remove(LOCATION);
    expect(await readdir(join(dir, ".."))).toEqual([]);
  });

  test("on a MOUNT disk is neither created nor emptied if the disk is not mounted", async () => {
    const volumes = createHostVolumes(work);
    const location = { path: outside, mounted: true };
    await expect(volumes.create(location)).rejects.toThrow("no disk is mounted there");
    await expect(volumes.remove(location)).rejects.toThrow("no disk is mounted there");
    expect(await readdir(outside)).toEqual(["file"]);
  });
});

describe("a task's volume symlinks", () => {
  const mount = (target: string, more: Partial<VolumeMount> = {}): VolumeMount => ({
    source: outside,
    mounted: false,
    target,
    readOnly: false,
    owned: true,
    ...more,
  });

  test("are created in the sandbox, with parent directories if needed", async () => {
    await mkdir(work);
    await linkVolumes(work, [mount("data"), mount("a/b/data")], undefined);
    for (const path of ["data", "a/b/data"]) expect(await readlink(join(work, path))).toBe(outside);
  });

  test("are not created through a symlink or over an existing entry", async () => {
    await mkdir(work);
    await symlink(outside, join(work, "a"));
    await writeFile(join(work, "data"), "mine");
    for (const target of ["a/data", "a/b/data", "data"]) {
      await expect(linkVolumes(work, [mount(target)], undefined)).rejects.toMatchObject({
        code: "volume-unavailable",
      });
    }
    expect(await readdir(outside)).toEqual(["file"]);
    expect(await readFile(join(work, "data"), "utf8")).toBe("mine");
  });

  test("require an existing volume and a mounted disk", async () => {
    const missing = mount("data", { source: join(outside, "no") });
    await expect(prepareVolumes([missing], undefined)).rejects.toMatchObject({ code: "volume-unavailable" });
    const unmounted = mount("data", { mounted: true });
    await expect(prepareVolumes([unmounted], undefined)).rejects.toThrow("no disk is mounted there");
    await prepareVolumes([mount("data")], undefined);
  });
});

test("parses mount points in the kernel's format", () => {
  const text = [
    "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw",
    "36 22 8:17 / /mnt/a\\040disk rw - xfs /dev/sdb1 rw",
    "",
  ].join("\n");
  expect([...mountPoints(text)]).toEqual(expect.arrayContaining(["/", "/mnt/a disk"]));
});

/** Each level has a name of maximum length and contains a file. */
async function makeDeep(path: string, levels: number): Promise<void> {
  const name = "d".repeat(200);
  let above = await open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  for (let level = 0; level < levels; level++) {
    const here = `/proc/self/fd/${above.fd}`;
    await writeFile(`${here}/file`, "data");
    await mkdir(`${here}/${name}`);
    const next = await open(`${here}/${name}`, constants.O_RDONLY | constants.O_DIRECTORY);
    await above.close();
    above = next;
  }
  await above.close();
}
