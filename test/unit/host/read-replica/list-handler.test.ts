// Identical queued requests share one response, which is always built after they arrived.
import { gunzipSync } from "node:zlib";
import { expect, test, vi } from "vitest";
import { PAGE_CACHE_TTL_MS } from "../../../../src/api/limits.ts";
import { PageReceiver } from "../../../../src/api/lists/page-transfer.ts";
import type { ListRequest } from "../../../../src/api/types.ts";
import type { Chunks } from "../../../../src/contract/codec/composer.ts";
import { LogFollower } from "../../../../src/history/index.ts";
import { ListHandler } from "../../../../src/host/read-replica/list-handler.ts";
import type { FromThread } from "../../../../src/host/read-replica/read-replica.ts";
import { assembleGzip, deflateChunk } from "../../../../src/http/gzip-chunks.ts";
import { asIndex } from "../../../../src/kernel/ids.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { encodeEntry } from "../../../../src/state/codec.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { createClusterState } from "../../../../src/state/snapshot.ts";
import { eventually } from "../../../support/cluster.ts";
import { Cluster } from "../../state/support/cluster.ts";

const OWN = {
  advertised: { id: "m", host: "127.0.0.1", port: 5050, version: "0" },
  startedAt: 0,
  flags: {},
};

function listRequest(kind: "state" | "summary", filter: ListRequest["filter"] = null): ListRequest {
  return {
    query: { kind },
    asOf: asIndex(0),
    self: OWN,
    filter,
    leader: null,
    wantsCompressed: false,
  };
}

test("identical requests share a response, and a restricted principal gets a separate one", async () => {
  const follower = new LogFollower(createClusterState(), 0);
  const posted: (readonly [ids: string, frameworks: number])[] = [];
  const receiver = new PageReceiver();
  const onMessage = (message: FromThread): void => {
    if (message.kind !== "list" || message.response === null) return;
    const text = Buffer.concat(receiver.unpack(message.series, message.response)).toString();
    posted.push([message.ids.join(), JSON.parse(text).frameworks.length]);
  };
  const handler = new ListHandler(follower, OWN, onMessage, silentLogger);
  for (const id of [1, 2]) handler.enqueue(id, listRequest("state"));
  handler.enqueue(3, listRequest("summary"));
  handler.enqueue(4, listRequest("state", { principal: { name: "web", role: "framework" }, acls: null }));
  await eventually("the first answers", () => posted.length === 3);
  expect(posted.toSorted()).toEqual([
    ["1,2", 0],
    ["3", 0],
    ["4", 0],
  ]);

  const cluster = new Cluster();
  cluster.subscribe();
  for (const [i, entry] of cluster.entries().entries())
    follower.apply({ index: i + 1, payload: encodeEntry(entry, FORMAT_VERSION) });
  handler.enqueue(5, listRequest("state"));
  handler.enqueue(6, listRequest("state", { principal: { name: "web", role: "framework" }, acls: null }));
  await eventually("the next answers", () => posted.length === 5);
  expect(posted.slice(3).toSorted()).toEqual([
    ["5", 1],
    ["6", 0],
  ]);
});

test("compresses responses on the replica, once per state", async () => {
  const flags = Object.fromEntries(Array.from({ length: 1_000 }, (_, i) => [`flag_${i}`, "some value"]));
  const follower = new LogFollower(createClusterState(), 0);
  const receiver = new PageReceiver();
  const posted: { readonly sent: number; readonly chunks: Chunks }[] = [];
  const onMessage = (message: FromThread): void => {
    if (message.kind !== "list" || message.response === null) return;
    const { pages, compressed } = message.response;
    posted.push({
      sent: pages.size + compressed.size,
      chunks: receiver.unpack(message.series, message.response),
    });
  };
  const handler = new ListHandler(follower, { ...OWN, flags }, onMessage, silentLogger);
  for (const id of [1, 2]) {
    handler.enqueue(id, { ...listRequest("state"), wantsCompressed: true });
    await eventually("the answer", () => posted.length === id);
  }
  expect(posted.map(({ sent }) => sent)).toEqual([2, 0]);
  for (const { chunks } of posted) {
    const parts = chunks.map((chunk) => receiver.compressed(chunk) ?? deflateChunk(chunk));
    expect(chunks.some((chunk) => receiver.compressed(chunk) !== undefined)).toBe(true);
    expect(gunzipSync(Buffer.concat(assembleGzip(parts)))).toEqual(Buffer.concat(chunks));
  }
});

test("expires cached responses that only restricted principals requested", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  try {
    const posted: FromThread[] = [];
    const handler = new ListHandler(
      new LogFollower(createClusterState(), 0),
      OWN,
      (message) => posted.push(message),
      silentLogger,
    );
    handler.enqueue(1, listRequest("state", { principal: { name: "kim" }, acls: null }));
    while (posted.length === 0) await vi.advanceTimersByTimeAsync(1);
    await vi.advanceTimersByTimeAsync(PAGE_CACHE_TTL_MS);
    expect(posted.map(({ kind }) => kind)).toEqual(["list", "forget"]);
  } finally {
    vi.useRealTimers();
  }
});
