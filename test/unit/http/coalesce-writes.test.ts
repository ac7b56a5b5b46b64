// Responses to pipelined requests share writes, and still arrive whole and in order.
import { once } from "node:events";
import type { ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test, vi } from "vitest";
import { createHttpServer } from "../../../src/http/server.ts";

const GET = "GET / HTTP/1.1\r\nHost: here\r\n";

/** Pipelines one request per body, the last with `Connection: close`. The server responds in reverse order. */
async function exchange(bodies: readonly (string | Buffer)[]) {
  const responses: ServerResponse[] = [];
  const server = createHttpServer({}, (_, response) => {
    if (responses.push(response) < bodies.length) return;
    for (const [i, each] of [...responses.entries()].reverse()) each.end(bodies[i]);
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [socket] = await once(server, "connection");
  const spies = [vi.spyOn(socket, "_write"), vi.spyOn(socket, "_writev")];
  client.write(`${`${GET}\r\n`.repeat(bodies.length - 1)}${GET}Connection: close\r\n\r\n`);
  const received = (await text(client)).split(/HTTP\/1\.1 200 .*?\r\n\r\n/s).slice(1);
  return { received, writes: spies.flatMap((spy) => spy.mock.calls).length };
}

test("sends small responses in one write, before the connection closes", async () => {
  const bodies = Array.from({ length: 20 }, (_, i) => `résultat ${i}`);
  expect(await exchange(bodies)).toEqual({ received: bodies, writes: 1 });
});

test("keeps the order around responses that exceed the socket's buffers", async () => {
  const bodies = ["a", Buffer.alloc(8_000_000, "b"), Buffer.from("c"), "d".repeat(20_000), "e"];
  const { received } = await exchange(bodies);
  expect(received.map((body) => [body[0], body.length])).toEqual(
    bodies.map((body) => [String(body)[0], body.length]),
  );
});
