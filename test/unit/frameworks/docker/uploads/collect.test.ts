// Only a mirror that nothing uses, and whose files all exist on a client, is collected.

import { getEventListeners } from "node:events";
import { Readable } from "node:stream";
import { expect, test, vi } from "vitest";
import { EngineError } from "../../../../../src/frameworks/docker/http/errors.ts";
import { UPLOAD_LABELS } from "../../../../../src/frameworks/docker/uploads/api.ts";
import {
  collectMirror,
  collectMirrors,
  collectUnusedMirrors,
} from "../../../../../src/frameworks/docker/uploads/collect.ts";
import {
  MIRROR_COLLECTION_MS,
  MIRROR_UNUSED_MS,
} from "../../../../../src/frameworks/docker/uploads/limits.ts";
import { VirtualClock } from "../../../agents/rig/virtual-clock.ts";

const SOURCE = { reason: "read-only", subpath: "files/src" };
const CHOSEN = { ...SOURCE, reason: "chosen-source" };
const DATA = { reason: "chosen-data", subpath: "files/db" };
const CALLER = { namespace: "shop", principal: null, rights: null, isRedacted: false, address: null };

function mirror(copies = [SOURCE], more = {}, usedAtMs = 5) {
  const uploads = { namespace: "shop", copies, usedAtMs };
  return { name: "v", labels: { [UPLOAD_LABELS.version]: "2" }, uploads, placed: { users: [] }, ...more };
}

function setUp(...all: ReturnType<typeof mirror>[]) {
  const [users, abort] = [new Set<string>(), new AbortController()];
  const changes = vi.fn(() => ({ modified: [] as string[], added: [] as string[] }));
  const volumes = { list: vi.fn(async () => all), usersOf: () => users, remove: vi.fn(), save: vi.fn() };
  const engine = {
    volumes,
    signal: abort.signal,
    logger: { warn: vi.fn() },
    clock: Object.assign(new VirtualClock(), { now: () => ({ nowMs: MIRROR_UNUSED_MS + 5 }) }),
    table: (table: string) =>
      table === "volumes" && {
        all: () => all,
        get: (_: string, name: string) => all.find((each) => each.name === name),
      },
    services: { list: () => [] },
    agents: { find: async () => ({}) },
    agentClient: { stream: async () => Readable.from([JSON.stringify(changes())]) },
  };
  const collect = () => collectMirror(engine as never, CALLER, all[0] as never);
  return { ...volumes, all, engine, users, changes, abort, collect };
}

test.each([
  ["a mirror", mirror(), true],
  ["a mirror that no agent has", mirror([SOURCE], { placed: undefined }), true],
  [
    "an older volume that is one mirror",
    mirror([SOURCE, { ...SOURCE, subpath: "files" }], { labels: {} }),
    true,
  ],
  ["a volume with data", mirror([DATA]), false],
  ["a volume with data beside a mirror", mirror([SOURCE, DATA]), false],
  ["an ordinary volume", mirror([], { uploads: undefined }), false],
  ["an older volume that may have other uploads", mirror([SOURCE], { labels: {} }), false],
  ["a mirror that a task mounts", mirror([SOURCE], { placed: { users: ["t"] } }), false],
  ["the mere record of a user's choice", mirror([CHOSEN], { placed: undefined }), false],
])("decides on %s", async (_, volume, isRemoved) => {
  const { collect, remove, save } = setUp(volume);
  expect(await collect()).toBe(isRemoved);
  expect(remove.mock.calls).toEqual(isRemoved ? [[CALLER, volume]] : []);
  expect(save).not.toHaveBeenCalled();
});

test.each<[string, (world: ReturnType<typeof setUp>, added: string[]) => unknown]>([
  ["has a container's file", (_, added) => added.push("files/src/new")],
  ["gets a container", ({ users }) => users.add("v")],
  ["gets an upload", ({ all }) => all.splice(0, 1, mirror())],
  ["is removed", ({ all }) => all.pop()],
])("keeps a mirror that %s while its agent is asked", async (_, change) => {
  const world = setUp(mirror());
  world.changes.mockImplementation(() => {
    const added: string[] = [];
    change(world, added);
    return { modified: [], added };
  });
  expect(await world.collect()).toBe(false);
  expect(world.remove).not.toHaveBeenCalled();
});

test("the user's choice outlasts the files, and a refused removal is no error", async () => {
  const { collect, remove, save } = setUp(mirror([SOURCE, CHOSEN]));
  remove.mockRejectedValueOnce(new EngineError(409, "in use")).mockRejectedValueOnce(new Error("bug"));
  expect(await collect()).toBe(false);
  await expect(collect()).rejects.toThrow("bug");
  expect(await collect()).toBe(true);
  expect(save.mock.calls).toEqual([[CALLER, mirror([SOURCE, CHOSEN], { placed: undefined })]]);
});

test("collects only old mirrors, and lists no namespace that has none", async () => {
  const others = [
    mirror([SOURCE], { name: "recent" }, 6),
    mirror([DATA], { name: "db" }),
    mirror([], { name: "plain", uploads: undefined }),
  ];
  const [withOld, without] = [setUp(mirror(), ...others), setUp(...others)];
  for (const { engine } of [withOld, without]) await collectUnusedMirrors(engine as never);
  expect(withOld.remove.mock.calls).toEqual([[CALLER, mirror()]]);
  expect(without.list).not.toHaveBeenCalled();
});

test.each([true, false])(
  "goes on after a failure until the term ends; during a round: %s",
  async (isDuring) => {
    const { engine, list, abort } = setUp(mirror());
    list.mockRejectedValueOnce(new Error("no leader"));
    collectMirrors(engine as never);
    await engine.clock.advance(2 * MIRROR_COLLECTION_MS);
    expect(getEventListeners(abort.signal, "abort")).toHaveLength(1);
    if (isDuring) list.mockImplementation(() => Promise.reject(abort.abort()));
    else abort.abort();
    await engine.clock.advance(3 * MIRROR_COLLECTION_MS);
    expect(list).toHaveBeenCalledTimes(isDuring ? 3 : 2);
    expect(engine.logger.warn.mock.calls).toEqual([["cannot remove unused mirrors", { error: "no leader" }]]);
  },
);
