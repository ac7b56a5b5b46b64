// The forwarder that holds the API server's connections while the framework has no leader.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { describe, expect, it, onTestFinished } from "vitest";
import { forward } from "../../../../../src/frameworks/kubernetes/executors/forward.ts";

const host = "127.0.0.1";

async function listen(onConnection: (socket: Socket) => void) {
  const server = createServer(onConnection);
  await once(server.listen(0, host), "listening");
  onTestFinished(() => void server.close());
  return { server, address: `${host}:${(server.address() as AddressInfo).port}` };
}

async function greet(targets: readonly string[], retryForMs: number, responseTimeoutMs = 0) {
  const forwarder = await forward({ host, port: 0 }, targets, retryForMs, responseTimeoutMs);
  onTestFinished(() => forwarder.close());
  const client = connect({ host, port: forwarder.port });
  client.write("hello");
  return { forwarder, client };
}

describe("a forwarder that retries", () => {
  it("resends the first message until a gateway responds", async () => {
    let connections = 0;
    const gateway = await listen((socket) => (++connections < 3 ? socket.destroy() : socket.pipe(socket)));
    const { client } = await greet([gateway.address], 60_000);
    await once(client, "readable");
    expect(await text(client.end(" again"))).toBe("hello again");
    expect(connections).toBe(3);
  });

  it("skips a gateway that accepts the connection and stays silent", async () => {
    const [silent, echo] = [
      await listen((socket) => socket.resume()),
      await listen((socket) => socket.pipe(socket)),
    ];
    const { forwarder, client } = await greet([silent.address, echo.address], 60_000, 200);
    await once(client, "readable");
    expect(forwarder.idleMs()).toBe(0);
    expect(await text(client.end())).toBe("hello");
    await expect.poll(() => forwarder.idleMs()).toBeGreaterThan(0);
  });

  it("closes the connection after its timeout", async () => {
    const { client } = await greet([], 1);
    expect(await text(client)).toBe("");
  });

  it("closes a connection to a silent gateway when the leader changes", async () => {
    const silent = await listen((socket) => socket.resume());
    const { forwarder, client } = await greet([silent.address], 60_000);
    const [socket] = await once(silent.server, "connection");
    await once(socket, "data");
    forwarder.setTargets([]);
    expect(await Promise.all([text(client), once(socket, "close")])).toEqual(["", [false]]);
  });
});
