// A server and client inside one network namespace, driven by requests from the parent process.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createConnection, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

interface Target {
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
}

/** All datagrams come from one socket, so that they are one flow. */
const flow = createSocket("udp4");
const floodFlow = createSocket("udp4");

/** The names in the datagrams of `flood`. */
const flooders = new Set<string>();
let flooding: NodeJS.Timeout | undefined;

let connection: Socket;
const held = new Map<string, Socket>();

const requests = {
  /** Responds to every `bytes` bytes of a connection with one byte. */
  async acknowledge({ port, bytes }: { readonly port: number; readonly bytes: number }) {
    const server = createServer((socket) =>
      socket
        .on("error", () => undefined)
        .on("data", () => socket.bytesRead % bytes === 0 && socket.write(".")),
    );
    await once(server.listen(port, "0.0.0.0"), "listening");
  },
  /** Sends bytes to `acknowledge`, always on the same connection. @returns whether it has responded in time */
  async upload({ host, port, timeoutMs, bytes }: Target & { readonly bytes: number }): Promise<boolean> {
    connection ??= createConnection({ host, port });
    connection.write(Buffer.alloc(bytes));
    return await once(connection, "data", { signal: AbortSignal.timeout(timeoutMs) }).then(
      () => true,
      () => false,
    );
  },
  /** Sends a byte to `acknowledge` on the connection with this name. Resolves to the response, an error code or "timeout". */
  async write({ name, host, port, timeoutMs }: Target & { readonly name: string }): Promise<string> {
    const socket = held.get(name) ?? createConnection({ host, port }).on("error", () => undefined);
    held.set(name, socket);
    socket.write("?");
    return await once(socket, "data", { signal: AbortSignal.timeout(timeoutMs) }).then(
      String,
      ({ code }: { code: string }) => (code === "ABORT_ERR" ? "timeout" : code),
    );
  },
  /** Responds on TCP and UDP with the name and the client's address. */
  async listen({ name, port }: { readonly name: string; readonly port: number }) {
    const tcp = createServer((socket) =>
      socket.on("error", () => undefined).end(`${name} ${socket.remoteAddress}`),
    );
    const udp = createSocket("udp4", (message, from) => {
      if (String(message) !== "?") flooders.add(String(message));
      udp.send(`${name} ${from.address}`, from.port, from.address);
    });
    await Promise.all([once(tcp.listen(port, "0.0.0.0"), "listening"), once(udp.bind(port), "listening")]);
  },
  /** Resolves to the response, an error code or "timeout". */
  async tcp({ host, port, timeoutMs }: Target): Promise<string> {
    const socket = createConnection({ host, port, signal: AbortSignal.timeout(timeoutMs) });
    return await socket.toArray().then(
      (chunks) => chunks.join(""),
      ({ code }: { code: string }) => (code === "ABORT_ERR" ? "timeout" : code),
    );
  },
  async udp({ host, port, timeoutMs }: Target): Promise<string> {
    flow.send("?", port, host);
    return await once(flow, "message", { signal: AbortSignal.timeout(timeoutMs) }).then(
      ([message]) => String(message),
      () => "timeout",
    );
  },
  /** Sends the name to port 80 of each host every millisecond, until the next call. */
  async flood({ name, hosts }: { readonly name: string; readonly hosts: readonly string[] }) {
    clearInterval(flooding);
    flooding = setInterval(() => {
      for (const host of hosts) floodFlow.send(name, 80, host, () => undefined);
    }, 1);
  },
  /** The names that have arrived since the previous call. */
  async flooders(_: null): Promise<readonly string[]> {
    const names = [...flooders];
    flooders.clear();
    return names;
  },
  /** Retries until a connection succeeds. */
  async reach(target: Target): Promise<void> {
    while (!(await requests.tcp(target)).includes(" ")) await sleep(2);
  },
};

export type PeerRequests = typeof requests;

process.on("message", async ({ name, argument }: { name: keyof PeerRequests; argument: never }) => {
  process.send?.({ result: await requests[name](argument) });
});
process.on("disconnect", () => process.exit());
process.send?.({});
