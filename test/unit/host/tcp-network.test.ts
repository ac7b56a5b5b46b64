// Frames over real sockets, independent of how the bytes are chunked.
import { createConnection, createServer, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { createFrameReader } from "../../../src/api/agents/frames.ts";
import { frameConnection, parseAddressOrThrow, tcpNetwork } from "../../../src/host/net/tcp-network.ts";
import type { Connection } from "../../../src/kernel/ports.ts";
import { fc } from "../../support/seeded.ts";

const FRAME_BYTES_MAX = 300;

function framed(frame: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(frame.length);
  return Buffer.concat([length, frame]);
}

test("any chunking gives the same frames, including empty ones", async () => {
  const frames = fc.array(fc.uint8Array({ maxLength: FRAME_BYTES_MAX }), { maxLength: 12 });
  await fc.assert(
    fc.property(frames, fc.array(fc.nat({ max: 400 }), { maxLength: 60 }), (sent, chunkLengths) => {
      const bytes = Buffer.concat(sent.map(framed));
      const received: Uint8Array[] = [];
      const read = createFrameReader(FRAME_BYTES_MAX, (frame) => void received.push(Uint8Array.from(frame)));
      let at = 0;
      for (const chunkLength of [...chunkLengths, bytes.length]) {
        expect(read(bytes.subarray(at, at + chunkLength))).toBe(true);
        at = Math.min(bytes.length, at + chunkLength);
      }
      expect(received).toEqual(sent);
    }),
  );
});

test("rejects an oversized frame at its length prefix, after delivering the frames before it", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: FRAME_BYTES_MAX + 1, max: 2 ** 32 - 1 }), (length) => {
      const received: Uint8Array[] = [];
      const read = createFrameReader(FRAME_BYTES_MAX, (frame) => void received.push(frame));
      const head = Buffer.alloc(4);
      head.writeUInt32BE(length);
      expect(read(Buffer.concat([framed(new Uint8Array([7])), head]))).toBe(false);
      expect(received.map((frame) => [...frame])).toEqual([[7]]);
    }),
  );
});

test("reports bytes that complete no frame", async () => {
  const events: string[] = [];
  const socket = new PassThrough();
  const handler = {
    onFrame: () => void events.push("frame"),
    onPartialFrame: () => void events.push("part"),
    onClose: () => undefined,
  };
  frameConnection(Object.assign(socket, { setNoDelay: () => undefined }) as unknown as Socket, () => handler);
  const bytes = framed(new Uint8Array(100));
  for (const chunk of [bytes.subarray(0, 30), bytes.subarray(30, 60), bytes.subarray(60), bytes]) {
    socket.write(chunk);
    await setImmediate();
  }
  expect(events).toEqual(["part", "part", "frame", "frame"]);
});

interface Opened {
  readonly near: Connection;
  readonly far: Connection;
  readonly close: () => Promise<void>;
  readonly events: string[];
}

/** Opens a connection. `near` and `far` record the events at its two ends. */
async function opened(onFrame: (far: Connection) => void = () => undefined): Promise<Opened> {
  const events: string[] = [];
  let far: Connection | undefined;
  const listener = await tcpNetwork.listen("127.0.0.1:0", (connection) => {
    far = connection;
    return {
      onFrame: (frame) => {
        events.push(`far frame ${Buffer.from(frame).toString()}`);
        onFrame(connection);
      },
      onClose: () => void events.push("far closed"),
    };
  });
  const near = tcpNetwork.dial(listener.address, {
    onOpen: () => void events.push("near open"),
    onFrame: (frame) => void events.push(`near frame ${Buffer.from(frame).toString()}`),
    onClose: () => void events.push("near closed"),
  });
  await until(() => far !== undefined && events.includes("near open"));
  return { near, far: far as Connection, events, close: () => listener.close() };
}

test("delivers frames sent before the connection opened, in order", async () => {
  const received: string[] = [];
  const listener = await tcpNetwork.listen("127.0.0.1:0", () => ({
    onFrame: (frame) => void received.push(Buffer.from(frame).toString()),
    onClose: () => undefined,
  }));
  const connection = tcpNetwork.dial(listener.address, {
    onFrame: () => undefined,
    onClose: () => undefined,
  });
  for (const text of ["a", "", "b"]) connection.send(Buffer.from(text));
  await until(() => received.length === 3);
  expect(received).toEqual(["a", "", "b"]);
  connection.close();
  await listener.close();
});

test("reports a close only to the peer, after the frames sent before it", async () => {
  const { near, events, close } = await opened();
  near.send(Buffer.from("last"));
  near.close();
  near.send(Buffer.from("too late"));
  await until(() => events.includes("far closed"));
  expect(events).toEqual(["near open", "far frame last", "far closed"]);
  await close();
});

test("delivers no frames after close, even from the same chunk", async () => {
  const { near, events, close } = await opened((far) => far.close());
  near.send(Buffer.from("one"));
  near.send(Buffer.from("two"));
  await until(() => events.includes("near closed"));
  expect(events.filter((event) => event.startsWith("far frame"))).toEqual(["far frame one"]);
  await close();
});

test("reports a failed dial once, and not at all if it was closed first", async () => {
  const listener = await tcpNetwork.listen("127.0.0.1:0", () => ({
    onFrame: () => undefined,
    onClose: () => undefined,
  }));
  const events: string[] = [];
  const handler = {
    onOpen: () => void events.push("open"),
    onFrame: () => undefined,
    onClose: () => void events.push("closed"),
  };
  tcpNetwork.dial(listener.address, handler).close();
  const { address } = listener;
  await listener.close();
  tcpNetwork.dial(address, handler);
  await until(() => events.length > 0);
  expect(events).toEqual(["closed"]);
});

test("reports a refused connection and an invalid address without throwing", async () => {
  const listener = await tcpNetwork.listen("127.0.0.1:0", () => ({
    onFrame: () => undefined,
    onClose: () => undefined,
  }));
  await listener.close();
  const failed = (address: string): Promise<unknown> =>
    new Promise((resolve) => {
      const onClose = (reason: string, isRefused?: boolean) => resolve({ reason, isRefused });
      tcpNetwork.dial(address, { onFrame: () => undefined, onClose });
    });
  expect(await failed(listener.address)).toMatchObject({ isRefused: true });
  expect(await failed("nowhere")).toEqual({
    reason: expect.stringContaining("host:port"),
    isRefused: undefined,
  });
});

test("does not report a connection closed by the peer as refused", async () => {
  const listener = await tcpNetwork.listen("127.0.0.1:0", (connection) => {
    connection.close();
    return { onFrame: () => undefined, onClose: () => undefined };
  });
  const refused = await new Promise((resolve) => {
    tcpNetwork.dial(listener.address, {
      onFrame: () => undefined,
      onClose: (_, isRefused) => resolve(isRefused),
    });
  });
  expect(refused).toBe(false);
  await listener.close();
});

test("asks the handler for the size limit of each frame", async () => {
  let allowed = 3;
  const received: string[] = [];
  const closed = new Promise<string>((resolve) => {
    void tcpNetwork
      .listen("127.0.0.1:0", () => ({
        frameBytesMax: () => allowed,
        onFrame: (frame) => {
          received.push(Buffer.from(frame).toString());
          allowed = 5;
        },
        onClose: resolve,
      }))
      .then((listener) => {
        const handler = { onFrame: () => undefined, onClose: () => void listener.close() };
        const connection = tcpNetwork.dial(listener.address, handler);
        for (const text of ["abc", "abcde", "abcdef", "a"]) connection.send(Buffer.from(text));
      });
  });
  expect(await closed).toContain("exceeds the size limit");
  expect(received).toEqual(["abc", "abcde"]);
});

test("disconnects a peer that announces an oversized frame", async () => {
  const listener = await tcpNetwork.listen("127.0.0.1:0", () => ({
    onFrame: () => undefined,
    onClose: () => undefined,
  }));
  const { host, port } = parseAddressOrThrow(listener.address);
  const socket: Socket = createConnection({ host, port });
  const closed = new Promise((resolve) => void socket.once("close", resolve));
  socket.on("error", () => undefined);
  socket.write(Buffer.alloc(4, 0xff));
  await closed;
  await listener.close();
});

test("fails to listen on an address that is in use", async () => {
  const server = createServer();
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const taken = server.address() as { port: number };
  const handler = () => ({ onFrame: () => undefined, onClose: () => undefined });
  await expect(tcpNetwork.listen(`127.0.0.1:${taken.port}`, handler)).rejects.toThrow("EADDRINUSE");
  server.close();
});

test("requires a port in the address", () => {
  expect(parseAddressOrThrow("[::1]:65535")).toEqual({ host: "::1", port: 65_535 });
  expect(() => parseAddressOrThrow("host")).toThrow("host:port");
});

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 1));
}
