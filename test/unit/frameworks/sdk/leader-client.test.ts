// When the leader-following client waits, and what it repeats.

import { expect, test } from "vitest";
import { Images } from "../../../../src/frameworks/sdk/images.ts";
import { REDIRECTS_MAX } from "../../../../src/frameworks/sdk/limits.ts";
import { Namespaces } from "../../../../src/frameworks/sdk/namespaces.ts";
import { Networks } from "../../../../src/frameworks/sdk/networks.ts";
import type { PlatformClock, Transport } from "../../../../src/frameworks/sdk/platform.ts";
import { LeaderClient } from "../../../../src/frameworks/sdk/transport/leader-client.ts";
import { Volumes, type VolumesOptions } from "../../../../src/frameworks/sdk/volumes.ts";

/** @param script a status, or the target of a redirect @returns the masters that were asked, and the backoffs */
async function run(script: (number | string)[]): Promise<readonly string[]> {
  const steps: string[] = [];
  const transport: Transport = {
    async request({ master }) {
      steps.push(master);
      const next = script.shift() ?? 200;
      const [status, location] = typeof next === "number" ? [next, undefined] : [307, `//${next}/`];
      return {
        status,
        header: (name) => (name === "location" ? location : undefined),
        read: ({ onEnd }) => onEnd(undefined),
        close: () => undefined,
      };
    },
    close: () => undefined,
  };
  const clock: PlatformClock = {
    wallMs: () => 0,
    monotonicMs: () => 0,
    after(_, action) {
      steps.push("wait");
      queueMicrotask(action);
      return { cancel: () => undefined };
    },
  };
  const platform = { clock, random: { uint32: () => 0 } };
  await new LeaderClient({ masters: ["a"], headers: {}, transport, platform }).request({
    method: "GET",
    path: "/",
  });
  return steps;
}

test("follows a redirect at once, however long the election took", async () => {
  const steps = await run([...Array.from({ length: 2 * REDIRECTS_MAX }, () => 503), "b"]);
  expect(steps.slice(-3)).toEqual(["wait", "a", "b"]);
});

test("backs off from masters that redirect to each other", async () => {
  const steps = await run(Array.from({ length: REDIRECTS_MAX + 1 }, (_, i) => (i % 2 === 0 ? "b" : "a")));
  expect(steps.indexOf("wait")).toBe(REDIRECTS_MAX + 1);
});

/** @param failures of the first writes: a lost connection, or the error code of a 503 */
function failingWrites(failures: string[]) {
  const writes: string[] = [];
  const transport: Transport = {
    async request({ master, method }) {
      if (master === "down:5050") throw new Error("connection refused");
      const failure = method !== "GET" && writes.push(method) > 0 ? failures.shift() : undefined;
      if (failure === "lost") throw new Error("connection reset");
      return {
        status: failure === undefined ? 200 : 503,
        header: (name) => (name === "tepui-error-code" ? failure : undefined),
        read({ onBytes, onEnd }) {
          onBytes(Buffer.from("{}"));
          onEnd(undefined);
        },
        close: () => undefined,
      };
    },
    close: () => undefined,
  };
  return { writes, options: { masters: "down:5050,up:5050", platform: { connect: () => transport } } };
}

test.each<[string, (options: VolumesOptions) => Promise<unknown>]>([
  ["a new namespace", (options) => new Namespaces(options).create({ name: "x" })],
  ["a namespace's update", (options) => new Namespaces(options).update("x", {})],
  ["a new member", (options) => new Namespaces(options).addMember("x", "kim", "admin")],
  ["a member's removal", (options) => new Namespaces(options).removeMember("x", "kim")],
  ["a resize", (options) => new Volumes(options).resize("x", 1)],
  ["a move", (options) => new Volumes(options).move("x")],
  ["a declaration of backends", (options) => new Networks(options).declareBackends("x", [])],
  ["a tag", (options) => new Images(options).tag("x", "y")],
  ["a prune", (options) => new Images(options).prune()],
])("repeats %s only if it had no effect", async (_, change) => {
  const election = failingWrites(["no-leader"]);
  await change(election.options);
  expect(election.writes).toHaveLength(2);
  for (const failure of ["lost", "outcome-unknown"]) {
    const { options, writes } = failingWrites([failure]);
    await expect(change(options)).rejects.toMatchObject({
      code: "connection-lost",
      reason: "outcome-unknown",
    });
    expect(writes).toHaveLength(1);
  }
});

test.each<[string, (options: VolumesOptions) => Promise<void>]>([
  ["a namespace", (options) => new Namespaces(options).remove("x")],
  ["a network", (options) => new Networks(options).remove("x")],
  ["a virtual address", (options) => new Networks(options).release("x")],
  ["an image", (options) => new Images(options).remove("x")],
  ["a tag", (options) => new Images(options).untag("x")],
])("repeats the deletion of %s only while the name means the same object", async (_, remove) => {
  let deletions = 0;
  const transport: Transport = {
    async request({ method }) {
      if (method === "DELETE" && ++deletions <= 2) throw new Error("connection reset");
      // The second attempt takes effect, and another client uses the name again.
      const id = deletions < 2 ? 1 : 2;
      const object = { name: "x", id, since: id, createdAt: id, address: id };
      return {
        status: 200,
        header: () => undefined,
        read({ onBytes, onEnd }) {
          onBytes(Buffer.from(JSON.stringify({ ...object, networks: [object], addresses: [object] })));
          onEnd(undefined);
        },
        close: () => undefined,
      };
    },
    close: () => undefined,
  };
  await expect(remove({ masters: "m1:5050", platform: { connect: () => transport } })).rejects.toMatchObject({
    status: 404,
  });
  expect(deletions).toBe(2);
});
