// Tests how clients learn, order and remember the masters' addresses.
import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { currentMembers, KnownMasters, MASTERS_HEADER } from "../../../src/contract/known-masters.ts";
import type { Transport } from "../../../src/frameworks/sdk/platform.ts";
import { connectToLeader } from "../../../src/frameworks/sdk/transport/leader-client.ts";
import { rememberMasters } from "../../../src/host/net/saved-masters.ts";

test("a seed that has left the cluster is dropped, and an alias stays first", () => {
  const known = new KnownMasters(["alias:1", "a:1"]);
  known.learn(["a:1", "b:1"], "a:1");
  known.learn(["b:1", "c:1"], "b:1");
  expect(known.addresses).toEqual(["alias:1", "b:1", "c:1"]);
});

test("a client ignores addresses that it may be unable to use, and outdated lists", () => {
  const known = new KnownMasters(["public:1"]);
  known.learn(["private:1"], "public:1");
  known.learn(["127.0.0.1:1", "localhost:2", "a:b:"], "public:1");
  expect(known.addresses).toEqual(["public:1"]);
  const members = [{ id: "m1", apiAddress: "a:1" }];
  expect([currentMembers(members, "m1", null), currentMembers(members, "m2", "m1")]).toEqual([[], []]);
});

test("a restart also tries the retired seeds, and survives a damaged file", async () => {
  const directory = await mkdtemp(join(tmpdir(), "tepui-masters-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const known = rememberMasters(["a:1"], directory);
  known.learn(["a:1", "b:1"], "a:1");
  known.learn(["b:1"], "b:1");
  expect(rememberMasters(["a:1"], directory).addresses).toEqual(["b:1", "a:1"]);
  expect(rememberMasters(["other:1"], directory).addresses).toEqual(["other:1"]);
  for (const name of await readdir(directory)) await writeFile(join(directory, name), "{");
  expect(rememberMasters(["a:1"], directory).addresses).toContain("a:1");
});

test("a new client of the SDK reaches a master that an earlier one has learned of", async () => {
  let members = ["old:1", "new:1"];
  const transport: Transport = {
    close: () => undefined,
    async request({ master }) {
      if (!members.includes(master)) throw new Error("connection refused");
      const header = (name: string) => (name === MASTERS_HEADER ? members.join() : undefined);
      return { status: 200, header, read: () => undefined, close: () => undefined };
    },
  };
  const get = () =>
    connectToLeader({ masters: "old:1", platform: { connect: () => transport } }).request({
      method: "GET",
      path: "/",
    });
  await get();
  members = ["new:1"];
  expect((await get()).status).toBe(200);
});
