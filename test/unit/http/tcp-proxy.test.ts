// The TCP proxy: what each side receives when the other ends, aborts or is missing.
import { once } from "node:events";
import { type AddressInfo, createServer, type Server } from "node:net";
import { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import {
  connectToFirst,
  dial,
  listenAndProxy,
  splice,
  withoutHalfClose,
} from "../../../src/http/tcp-proxy.ts";

const host = "127.0.0.1";

function addressOf(server: Server) {
  onTestFinished(() => void server.close());
  return { host, port: (server.address() as AddressInfo).port };
}

/** A client that takes one chunk for each call of `readNext`, and a server that has sent it two. */
async function slowClient(wrap = (upstream: Duplex) => upstream) {
  const received: string[] = [];
  let finishWrite = (): void => undefined;
  const client = new Duplex({
    read: () => undefined,
    write(part, _, done) {
      received.push(String(part));
      finishWrite = done;
    },
  });
  const upstream = new Duplex({ read: () => undefined, write: (_part, _encoding, done) => done() });
  splice(client, wrap(upstream));
  upstream.push("first");
  await setImmediate();
  upstream.push("last");
  await setImmediate();
  const readNext = async (): Promise<void> => {
    await setImmediate();
    finishWrite();
    await setImmediate();
  };
  return { client, upstream, received, readNext };
}

test.each<[string, (upstream: Duplex) => unknown]>([
  ["closed", (upstream) => upstream.end().push(null)],
  ["reset the connection", (upstream) => upstream.destroy(new Error("ECONNRESET"))],
])("a slow client receives the entire response after the server has %s", async (_, close) => {
  const { client, upstream, received, readNext } = await slowClient();
  close(upstream);
  await readNext();
  await readNext();
  expect(received).toEqual(["first", "last"]);
  await setImmediate(client.push(null));
  expect(client.destroyed).toBe(true);
});

test("disconnects a client that does not read after the server has aborted", async () => {
  const { client, upstream } = await slowClient();
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  await once(upstream.destroy(), "close");
  expect(client.destroyed).toBe(false);
  vi.runAllTimers();
  expect(client.destroyed).toBe(true);
});

test.each([true, false])("after the server's end, the client may go on sending: %s", async (halfCloses) => {
  const { client, upstream, readNext } = await slowClient(halfCloses ? undefined : withoutHalfClose);
  upstream.push(null);
  vi.useFakeTimers({ toFake: ["setTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  await readNext();
  await readNext();
  // Closing at once would reset a client that still writes, such as `yes | docker run -i busybox head`.
  expect([client.writableFinished, client.destroyed]).toEqual([true, false]);
  vi.runAllTimers();
  expect(client.destroyed).toBe(!halfCloses);
});

test("skips a dead target, passes on a half-close and survives a failed accept", async () => {
  const echo = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("data", (bytes) => socket.write(bytes)).on("end", () => socket.end(" and goodbye"));
  });
  const stopped = createServer();
  for (const server of [echo, stopped]) await once(server.listen(0, host), "listening");
  const targets = [addressOf(stopped), addressOf(echo)];
  const proxy = await listenAndProxy({ host, port: 0 }, (client) => connectToFirst(client, targets, dial));
  stopped.close();
  proxy.emit("error", new Error("accept EMFILE"));
  const address = addressOf(proxy);
  expect(await text((await dial(address)).end("hello"))).toBe("hello and goodbye");
  targets.pop();
  expect(await text(await dial(address))).toBe("");
});
