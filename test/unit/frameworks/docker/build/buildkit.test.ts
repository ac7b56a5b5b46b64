import { once } from "node:events";
import { duplexPair, Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { BaseImages } from "../../../../../src/frameworks/docker/buildkit/base-images.ts";
import { Builder } from "../../../../../src/frameworks/docker/buildkit/builders.ts";
import {
  cacheBytesMax,
  chooseCacheVolume,
} from "../../../../../src/frameworks/docker/buildkit/cache-volume.ts";
import {
  type Channel,
  callStream,
  callUnary,
  connectOver,
  forward,
  GrpcError,
  type Rpc,
  receive,
  send,
  serveOver,
} from "../../../../../src/frameworks/docker/buildkit/grpc.ts";
import {
  BUILD_CACHE_MB_MAX,
  BUILDER_IDLE_MS,
  GRPC_MESSAGE_BYTES_MAX,
} from "../../../../../src/frameworks/docker/buildkit/limits.ts";
import { encode, Message, mapFields } from "../../../../../src/frameworks/docker/buildkit/protobuf.ts";
import { convertExporters, SOLVE } from "../../../../../src/frameworks/docker/buildkit/solve.ts";
import type { Engine } from "../../../../../src/frameworks/docker/engine.ts";
import type { Caller } from "../../../../../src/frameworks/docker/http/caller.ts";

const never = new AbortController().signal;
const caller = { namespace: "shop" } as Caller;

function serve(handle: (rpc: Rpc) => Promise<void>): Channel {
  const [near, far] = duplexPair();
  serveOver(far, handle);
  onTestFinished(() => void far.destroy());
  const channel = connectOver(near);
  onTestFinished(() => channel.destroy());
  return channel;
}

function proxied(handle: (rpc: Rpc) => Promise<void>): Channel {
  const upstream = serve(handle);
  return serve((rpc) => forward(rpc, upstream));
}

test("a forwarded call keeps its headers, large messages and error details", async () => {
  const channel = proxied(async (rpc) => {
    const request = await receive(rpc);
    if (rpc.path === "/fail")
      throw new GrpcError(9, "", { "grpc-status": 9, "grpc-message": "100%25 %C3%A4", details: "d" });
    await send(rpc, request.replace([], [[2, JSON.stringify(rpc.headers.build)]]));
  });
  const response = await callUnary(channel, "/echo", encode([[1, Buffer.alloc(3e6)]]), never, {
    build: ["a", "b"],
  });
  expect([response.bytes(1).length, response.text(2)]).toEqual([3e6, '["a","b"]']);
  await expect(callUnary(channel, "/fail", encode([]), never)).rejects.toMatchObject({
    code: 9,
    message: "100% ä",
    trailers: { details: "d" },
  });
  await expect(callUnary(channel, "/echo", Buffer.alloc(GRPC_MESSAGE_BYTES_MAX + 1), never)).rejects.toThrow(
    "GRPC_MESSAGE_BYTES_MAX",
  );
});

test("canceling a forwarded call cancels it on the server", async () => {
  const [client, canceled] = [new AbortController(), new AbortController()];
  const channel = proxied(async ({ signal }) => {
    signal.addEventListener("abort", () => canceled.abort());
    client.abort();
    await once(signal, "abort");
  });
  await expect(callUnary(channel, "/wait", encode([]), client.signal)).rejects.toThrow();
  await expect.poll(() => canceled.signal.aborted).toBe(true);
});

test("only the exporter moby is converted, in both forms of the request", () => {
  const attributes = [
    ["name", "a,b:2"],
    ["push", "true"],
  ] as const;
  const local = encode([
    [1, "local"],
    [99, "new"],
  ]);
  const listed = encode([
    [SOLVE.exporters, encode([[1, "moby"], ...mapFields(2, attributes)])],
    [SOLVE.exporters, local],
  ]);
  const legacy = encode([
    [SOLVE.legacyExporter, "moby"],
    ...mapFields(SOLVE.legacyExporterAttributes, attributes),
  ]);
  const image = [SOLVE.exporters, encode([[1, "image"], ...mapFields(2, [attributes[0]])])];
  const tags = ["docker.io/library/a:latest", "docker.io/library/b:2"];
  expect(convertExporters(new Message(listed))).toEqual({ fields: [image, [SOLVE.exporters, local]], tags });
  expect(convertExporters(new Message(legacy))).toEqual({ fields: [image], tags });
  expect(convertExporters(new Message(encode([])))).toEqual({ fields: [] });
});

test("an image becomes an OCI layout, whose layers are downloaded once although they are read in parts", async () => {
  const manifest = JSON.stringify({
    config: { digest: "config", size: 1 },
    layers: [{ digest: "layer", size: 9 }],
  });
  const readBlob = vi.fn(async (_id: string, digest: string) =>
    Readable.from((digest === "layer" ? ["0123", "45678"] : [manifest]).map((text) => Buffer.from(text))),
  );
  const engine = {
    images: { client: { readBlob }, inspect: async () => ({ id: "id", digest: "sha256:1" }) },
  } as unknown as Engine;
  const bases = new BaseImages({ engine, caller, signal: never }, false);
  const channel = serve((rpc) =>
    rpc.path === "/read" ? bases.read(rpc) : bases.checkPolicy(rpc, async () => ({})),
  );
  const check = async (source: string) =>
    (await callUnary(channel, "/check", encode([[2, encode([[1, encode([[1, source]])]])]]), never))
      .child(1)
      .child(3)
      .text(1);
  expect(await check("local://context")).toBe("");
  expect(await check("docker-image://docker.io/a/b:1@sha256:0")).toBe(
    "oci-layout://docker.io/a/b:1@sha256:1",
  );
  async function read(digest: string, offset: number, size: number): Promise<string> {
    const parts = await Readable.from(
      callStream(
        channel,
        "/read",
        encode([
          [1, digest],
          [2, offset],
          [3, size],
        ]),
        never,
      ),
    ).toArray();
    return parts.map((part: Message) => part.text(2)).join("");
  }
  expect([await read("layer", 0, 3), await read("layer", 3, 3), await read("layer", 7, 0)]).toEqual([
    "012",
    "345",
    "78",
  ]);
  expect(readBlob).toHaveBeenCalledTimes(2);
  expect(await read("layer", 1, 99)).toBe("12345678");
  await expect(read("foreign", 0, 0)).rejects.toMatchObject({ code: 5 });
});

test("a builder runs while it has a client, and stops when it has been idle", async () => {
  let now = 0;
  const client = new AbortController();
  const clock = {
    monotonicMs: () => now,
    after(delayMs: number, action: () => void) {
      now += delayMs;
      if (now === 3 * BUILDER_IDLE_MS) client.abort();
      setImmediate(action);
      return { cancel: () => undefined };
    },
  };
  const channel = serve((rpc) => send(rpc, encode([])));
  const builder = new Builder({ clock, signal: never } as unknown as Engine, "shop", {
    containerId: "",
    channel,
    connect: async () => channel,
  });
  expect(builder.hold(client.signal)).toBe(true);
  await builder.supervise();
  expect([now, builder.hold(never), channel.destroyed]).toEqual([4 * BUILDER_IDLE_MS, false, true]);
});

test("a cache on an unavailable agent is replaced, and other volumes are left alone", async () => {
  const volume = (name: string, status: string, createdAt = 0) => ({ name, createdAt, placed: { status } });
  async function choose(volumes: readonly object[]) {
    const removed: string[] = [];
    const remove = async (_: Caller, { name }: { name: string }) => void removed.push(name);
    const engine = {
      random: { uint32: () => 1 },
      volumes: { list: async () => volumes, remove },
    } as unknown as Engine;
    return [await chooseCacheVolume(engine, caller), ...removed];
  }
  const [a, b] = ["tepui-build-cache-aaaaaaaa", "tepui-build-cache-bbbbbbbb"];
  expect(await choose([volume(a, "available"), volume(b, "available", 1)])).toEqual([b, a]);
  expect(await choose([volume(a, "lost"), volume("tepui-build-cache-mine", "available")])).toEqual([
    "tepui-build-cache-a0000001",
    a,
  ]);
});

test("the cache is limited to a quarter of the namespace's disk, and to BUILD_CACHE_MB_MAX", () => {
  expect([400, 1e9, undefined].map((diskMb) => cacheBytesMax(diskMb) / 2 ** 20)).toEqual([
    100,
    BUILD_CACHE_MB_MAX,
    BUILD_CACHE_MB_MAX,
  ]);
});
