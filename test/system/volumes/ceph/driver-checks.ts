// A program that checks the real `BlockStorage` against a Ceph. It runs on a simulated machine, and with the kernel's client in
// the VM. Its arguments are the names of checks, and CEPH_ACCESS has a `CephAccess`.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { open, readFile, rm, statfs, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { CephTimeoutError, DamageError } from "../../../../src/agents/volumes/rbd/block-storage.ts";
import { Commands } from "../../../../src/agents/volumes/rbd/host/commands.ts";
import { onlyDeviceOf } from "../../../../src/agents/volumes/rbd/host/devices.ts";
import { openBlockStorage } from "../../../../src/agents/volumes/rbd/host/host-storage.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import type { CephAccess } from "../../../../src/kernel/volumes/rbd.ts";

const MB = 2 ** 20;
const access: CephAccess = JSON.parse(process.env.CEPH_ACCESS ?? "");
const storage = assertDefined(await openBlockStorage(), "the block storage");
const run = (...argv: readonly string[]) => new Commands().run(argv, { access });

async function mount(name: string, { isNew = true, port = 6789, isEncrypted = false } = {}) {
  const [image, dir] = [{ pool: "volumes", name }, `/run/tepui-ceph/volumes/rbd/${name}`];
  if (isNew) await storage.create(access, image, 32);
  const address = await storage.attach(
    { ...access, monitors: [`${access.monitors[0]}:${port}`], ...(isEncrypted && { isEncrypted }) },
    image,
  );
  assert.deepEqual(await storage.inspect(image, dir), { address, isMounted: false });
  if (isNew) await storage.format(image);
  await storage.mount(image, dir);
  assert.deepEqual(await storage.inspect(image, dir), { address, isMounted: true });
  async function release(isForced = false): Promise<void> {
    await storage.unmount(image, dir, isForced);
    await storage.detach(image, isForced);
    assert.equal(await storage.inspect(image, dir), null);
    assert.equal(existsSync(dir), false);
  }
  return { image, dir, file: `${dir}/file`, address, release };
}

async function images(): Promise<void> {
  const image = { pool: "volumes", name: "plain" };
  const key = "tepui.client.10.0.0.1:0/7";
  assert.match(await storage.clusterId(access), /^[\da-f-]{36}$/);
  assert.equal(await storage.describe(access, image), null);
  for (const sizeMb of [16, 64]) await storage.create(access, image, sizeMb);
  await storage.setMetadata(access, image, key, "-1");
  assert.deepEqual(await storage.describe(access, image), { sizeMb: 16, metadata: { [key]: "-1" } });
  for (const sizeMb of [32, 16]) {
    await storage.grow(access, image, sizeMb);
    await storage.setMetadata(access, image, key, null);
  }
  assert.deepEqual(await storage.describe(access, image), { sizeMb: 32, metadata: {} });
  await storage.sample(access, image);
  assert.equal(await storage.space(access, image.pool), "available");
  assert.equal(await storage.isEmpty(access, image), true);
  assert.ok((await storage.list(access, image.pool)).includes(image.name));
  await storage.remove(access, image);
  await storage.remove(access, image);
  assert.ok(!(await storage.list(access, image.pool)).includes(image.name));
  assert.equal(await storage.describe(access, image), null);
}

async function errors(): Promise<void> {
  await storage.checkFencing?.(access);
  await assert.rejects(
    storage.describe(access, { pool: "missing", name: "a" }),
    /error opening pool 'missing'/,
  );
  await assert.rejects(
    storage.remove(access, { pool: "missing", name: "a" }),
    /error opening pool 'missing'/,
  );
  await assert.rejects(storage.clusterId({ ...access, user: "other" }), /permission denied/);
  await assert.rejects(storage.clusterId({ ...access, key: "sesame" }), /^(?!.*sesame)/);
  for (const address of [`${access.monitors[0]}`, `${access.monitors[0]}:0/0`])
    await assert.rejects(storage.fence(access, address), /not the address of one Ceph client/);
}

async function fencing(): Promise<void> {
  for (const port of [6789, 3300]) {
    const [old, bystander] = [
      await mount(`fenced-${port}`, { port }),
      await mount(`other-${port}`, { port }),
    ];
    await writeFile(old.file, "before", { flush: true });
    const handle = await open(old.file, "r+");
    await storage.fence(access, old.address);
    // This new client also makes the OSD get the map with the fence.
    assert.equal(await storage.isEmpty(access, old.image), false);
    await assert.rejects(handle.write("fenced").then(() => handle.sync()));
    await writeFile(bystander.file, "unaffected", { flush: true });
    assert.equal(await storage.isFenced(access, old.address), true);
    assert.equal(await storage.isFenced(access, bystander.address), false);
    await old.release(true);
    const next = await mount(old.image.name, { isNew: false, port });
    assert.notEqual(next.address, old.address);
    assert.equal(await readFile(next.file, "utf8"), "before");
    await handle.close();
    await Promise.all([next.release(), bystander.release()]);
  }
  const blocklist = await run("ceph", "osd", "blocklist", "ls");
  const [, expiry = ""] = /:0\/\d+ (.*)/.exec(blocklist) ?? [];
  assert.ok(Number.parseInt(expiry, 10) > new Date().getFullYear() + 20, `the fence ends at ${expiry}`);
}

async function release(): Promise<void> {
  const first = await mount("released");
  const copy = spawn("unshare", ["--mount", "sh", "-c", "echo; exec cat"]);
  await once(copy.stdout, "data");
  await writeFile(first.file, Buffer.alloc(MB, 1));
  await assert.rejects(storage.detach(first.image, false), /busy/);
  await first.release();
  await first.release();
  const second = await mount("released", { isNew: false });
  assert.ok((await readFile(second.file)).equals(Buffer.alloc(MB, 1)));
  assert.equal(Math.round((await storage.usage(second.image, second.dir)).usedMb), 1);
  await storage.growFileSystem(second.image, second.dir, 32);
  await second.release();
  await storage.remove(access, second.image);
  copy.stdin.end();
}

async function snapshots(): Promise<void> {
  const steps = assertDefined(storage.snapshots, "the steps for snapshots");
  const rbd = (line: string) => new Commands().run(["rbd", ...line.split(" ")], { access });
  const volume = await mount("saved");
  const dir = `${volume.dir}-backup`;
  await rbd("snap create volumes/saved@operator");
  await writeFile(volume.file, "before", { flush: true });
  const clone = await steps.mount(access, volume.image, { liveDir: volume.dir, dir, id: "1" });
  await writeFile(volume.file, "after!", { flag: "r+", flush: true });
  await assert.rejects(steps.removeAll(access, volume.image), /watchers/);
  assert.equal(await readFile(`${dir}/file`, "utf8"), "before");
  await steps.unmount(volume.image, dir);
  assert.equal(await storage.inspect(clone, dir), null);
  // One leftover is in the trash, and the other has no clone.
  await rbd(`snap rm volumes/saved@${clone.name}`);
  await rbd(`snap create volumes/saved@${clone.name}2`);
  await steps.removeAll(access, volume.image);
  assert.deepEqual((await rbd("snap ls --all volumes/saved")).match(/operator|tepui/g), ["operator"]);
  assert.equal(await storage.describe(access, clone), null);
  await volume.release();
  await steps.removeAll(access, { pool: "volumes", name: "missing" });
}

/** Only the kernel's client notices a new size. */
async function growth(): Promise<void> {
  const volume = await mount("grown");
  await writeFile(volume.file, "kept");
  await storage.grow(access, volume.image, 300);
  await storage.growFileSystem(volume.image, volume.dir, 300);
  const { bavail, bsize } = await statfs(volume.dir);
  assert.ok(bavail * bsize > 250 * MB);
  assert.equal(await readFile(volume.file, "utf8"), "kept");
  await volume.release();
}

async function damage(): Promise<void> {
  const first = await mount("damaged");
  const { image, dir } = first;
  await writeFile(first.file, "kept", { flush: true });
  assert.equal(await storage.probe(image, dir), "healthy");
  await writeFile(`/sys/fs/ext4/${basename((await onlyDeviceOf(image)).path)}/trigger_fs_error`, "test");
  assert.equal(await storage.probe(image, dir), "damaged");
  await first.release();
  const second = await mount(image.name, { isNew: false });
  assert.equal(await storage.probe(image, dir), "healthy");
  await storage.unmount(image, dir, false);
  // Only a person may decide what becomes of a file that has lost its name.
  const { path } = await onlyDeviceOf(image);
  for (const request of ["unlink /file", "ssv error_count 1"])
    await run("debugfs", "-w", "-R", request, path);
  let reports = 0;
  await assert.rejects(
    storage.mount(image, dir, () => reports++),
    DamageError,
  );
  assert.equal(reports, 1);
  await assert.rejects(run("e2fsck", "-fy", path), { exitCode: 1 });
  await storage.mount(image, dir);
  assert.equal(await run("sh", "-c", `cat ${dir}/lost+found/*`), "kept");
  await second.release();
}

async function space(): Promise<void> {
  const { image, dir, file, release } = await mount("trimmed");
  const usedMb = async () => {
    await run("sync", "--file-system", dir);
    const extents: readonly { length: number }[] = JSON.parse(
      await run("rbd", "diff", "--format=json", "volumes/trimmed"),
    );
    return extents.reduce((sum, { length }) => sum + length / MB, 0);
  };
  await assert.rejects(writeFile(file, Buffer.alloc(32 * MB, 1)), /ENOSPC/);
  assert.equal(await storage.probe(image, dir), "healthy");
  const fullMb = await usedMb();
  await rm(file);
  for (let polls = 0; (await usedMb()) > fullMb - 12; await sleep(500))
    assert.ok(++polls < 60, "the image keeps its size");
  await release();
}

/** This check and the following ones run only in the VM. */
async function stall(): Promise<void> {
  const { image, dir, release } = await mount("stalled");
  assert.equal(await storage.probe(image, dir), "healthy");
  await run("sync", "--file-system", dir);
  const osd = Number(await readFile("/var/tmp/ceph/osd.pid", "utf8"));
  process.kill(osd, "SIGSTOP");
  await Promise.all(
    [storage.probe(image, dir), storage.sample(access, image)].map((step) =>
      assert.rejects(step, CephTimeoutError),
    ),
  );
  process.kill(osd, "SIGCONT");
  assert.equal(await storage.probe(image, dir), "healthy");
  await release();
}

async function encryption(): Promise<void> {
  const volume = await mount("encrypted", { port: 3300, isEncrypted: true });
  await writeFile(volume.file, "secret", { flush: true });
  assert.match(await run("sh", "-c", "cat /sys/kernel/debug/ceph/*/client_options"), /ms_mode=secure/);
  await volume.release();
}

/** Leaves the mounts for test/vm/ceph.ts. */
async function beforeReboot(): Promise<void> {
  for (const name of ["tepui-container", "tepui-process"]) await mount(name);
  await storage.prepareShutdown?.();
}

const CHECKS = {
  damage,
  space,
  stall,
  encryption,
  beforeReboot,
  images,
  errors,
  fencing,
  release,
  growth,
  snapshots,
};
for (const name of process.argv.slice(2)) await CHECKS[name as keyof typeof CHECKS]();
