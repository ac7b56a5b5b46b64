// All that an agent writes for a namespace must fit into the limit `disk`.
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, onTestFinished, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { createFetcher } from "../../../../src/agents/fetcher/fetcher.ts";
import { copyFromImage } from "../../../../src/agents/runtimes/containerd/spec/copy-from-image.ts";
import { toIncomingVolume, toVolume } from "../../../../src/agents/sandboxes/destinations.ts";
import { type Destination, DiskRoom } from "../../../../src/agents/sandboxes/disk-room.ts";
import { createCore } from "../../../../src/agents/supervisor/core.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { Rig, runCommand, settings } from "../rig/rig.ts";

const MB = 1024 * 1024;
const LIMIT = "Namespace 'shop' has reached its limit disk (50 MB per agent)";
const policy = {
  ...DEFAULT_WORKLOAD_POLICY,
  root: "all",
  plainProcesses: true,
  hostNetwork: true,
  max: { disk: 50 },
} as const;

function start() {
  const core = createCore(settings as never, seededRandom("1"), silentLogger);
  for (const name of ["shop", "bank"]) core.policies.set(name, { name, policy });
  const usedMb = new Map<string, number>();
  const volumes = { usage: async (path: string) => (usedMb.get(path) ?? 0) * MB };
  const room = new DiskRoom(core, { runtime: {} as never, volumes });
  /** Without a team, it is the target of a restore. */
  const volume = (path: string, team: string | null = "shop", limitMb?: number) => {
    const named = team !== null && { named: { owner: `namespace:${team}`, name: path, initialized: true } };
    const identity = { role: "-volumes", id: path, since: 1 };
    core.volumes.set(path, {
      path,
      mounted: false,
      identity,
      phase: "ready",
      next: null,
      ...named,
      ...(limitMb && { limitMb }),
    });
    return toVolume(core, assertDefined(core.volumes.get(path), path));
  };
  const write = (destination: Destination, megabytes: number, during = async () => {}) =>
    room.write(async (reserve) => {
      await reserve(destination, megabytes * MB);
      const path = destination.key.slice("volume ".length);
      usedMb.set(path, (usedMb.get(path) ?? 0) + megabytes);
      await during();
    });
  return { core, room, usedMb, volume, write };
}

test("writes count together before any measurement has seen them, and deleted data is free at once", async () => {
  const { usedMb, volume, write } = start();
  const [a, b] = [volume("a"), volume("b")];
  const results = await Promise.allSettled([write(a, 20), write(b, 20), write(b, 20)]);
  expect(results.map(({ status }) => status).sort()).toEqual(["fulfilled", "fulfilled", "rejected"]);
  await expect(write(a, 11)).rejects.toThrow(`at least 1 MB more than is left. ${LIMIT}`);
  await write(volume("other", "bank"), 50);
  usedMb.set("a", 0);
  await write(a, 30);
  await expect(write(b, 1)).rejects.toThrow(LIMIT);
});

test("a write in progress counts once, although a measurement sees its data", async () => {
  const { volume, write } = start();
  const [a, b] = [volume("a"), volume("b")];
  await write(a, 30, async () => {
    await expect(write(b, 21)).rejects.toThrow(LIMIT);
    await write(b, 20);
  });
});

test("over the limit, a volume with a size still takes data up to that size", async () => {
  const { usedMb, volume, write } = start();
  const [free, sized] = [volume("free"), volume("sized", "shop", 100)];
  usedMb.set("free", 80);
  await write(sized, 100);
  await expect(write(sized, 1)).rejects.toThrow(LIMIT);
  await expect(write(free, 1)).rejects.toThrow(LIMIT);
});

test("a restore needs room only for what it has more than the data that it replaces", async () => {
  const { core, room, usedMb, volume } = start();
  volume("old");
  usedMb.set("old", 60);
  const to = (more: object) => toIncomingVolume(core, { namespace: "shop", ...more }, { path: "new" });
  expect(await room.check(to({ replacedId: "old" }), 60 * MB)).toBeNull();
  expect(await room.check(to({ replacedId: "old" }), 61 * MB)).toContain(LIMIT);
  expect(await room.check(to({}), MB)).toContain(LIMIT);
  expect(await room.check(to({ limitMb: 200 }), 200 * MB)).toBeNull();
});

test("restored data counts until its volume has a label or is removed", async () => {
  const { core, volume, write } = start();
  volume("new", null);
  await write(toIncomingVolume(core, { namespace: "shop" }, { path: "new" }), 40);
  await expect(write(volume("a"), 20)).rejects.toThrow(LIMIT);
  core.volumes.delete("new");
  await write(volume("a"), 20);
});

test("the uploads that a namespace has in progress are bounded together", async () => {
  const { room } = start();
  const chunk = new Uint8Array(MB);
  const upload = (megabytes: number, during = async () => {}) =>
    room.spool("shop", Readable.from(Array(megabytes).fill(chunk)), async (body) => {
      for await (const _ of body);
      await during();
    });
  await upload(30, () => expect(upload(21)).rejects.toThrow(LIMIT));
  await upload(50);
});

test("a task fails if its URIs do not fit, unless it has requested the disk", async () => {
  const rig = new Rig();
  await rig.startAgent();
  rig.master.send({ kind: "policy", namespace: "shop", policy });
  rig.fetch = async ({ reserve }) => await reserve?.(60 * MB);
  for (const [name, value] of [
    ["cpus", 1],
    ["disk", 60],
  ] as const) {
    const resources = [
      { name, type: "SCALAR", scalar: { value }, allocation_info: { role: "shop" } } as const,
    ];
    const command = { value: "run", uris: [{ value: "https://example.com/large" }] };
    await rig.run(runCommand(name, "run", { resources, command }));
  }
  await rig.clock.advance(1_000);
  expect(["cpus", "disk"].map((id) => rig.master.statuses(id).at(-1))).toMatchObject([
    { state: "TASK_FAILED", message: expect.stringContaining(LIMIT) },
    { state: "TASK_RUNNING" },
  ]);
});

test("the fetcher and the fill of a volume ask before they write", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-room-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [image, sandbox] = [join(directory, "image"), join(directory, "sandbox")];
  for (const each of [join(image, "data"), sandbox]) await mkdir(each, { recursive: true });
  await writeFile(join(image, "data/file"), crypto.getRandomValues(new Uint8Array(60_000)));
  const reserve = async (bytes: number) => {
    if (bytes >= 60_000) throw new Error("no room");
  };
  const request = { sandbox, user: null, uris: [{ value: join(image, "data/file") }], reserve };
  const fetcher = createFetcher({ cacheDir: join(directory, "cache") });
  await expect(fetcher.fetch(request, new AbortController().signal)).rejects.toThrow("no room");
  const root = [{ type: "bind", source: image, options: [] }];
  const fill = copyFromImage(root, "/data", join(sandbox, "copy"), directory, (bytes, write) =>
    reserve(bytes).then(write),
  );
  await expect(fill).rejects.toThrow("no room");
  expect(await readdir(sandbox)).toEqual(["stderr"]);
});
