// Connections to a container's port, and the agents' tunnel that carries them for hosts without a route to it.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, isIPv6 } from "node:net";
import { Duplex } from "node:stream";
import { TCP_KEEPALIVE_DELAY_MS } from "../contract/limits.ts";
import { frameTcpMessage, TcpMessageReader } from "./tcp-framing.ts";

/** `GET` with `container`, `port` and `protocol` in the query, and `Upgrade: tcp`. Responds 101, or 502 if refused. */
export const TUNNEL_PATH = "/tepui/v1/agent/tunnel";
export const PORT_CONNECT_TIMEOUT_MS = 3_000;
/** Further datagrams are dropped while this many bytes wait for a slow reader. */
export const DATAGRAM_BUFFER_BYTES_MAX = 256 * 1024;

export type PortProtocol = "tcp" | "udp";

/** For UDP, the stream carries datagrams in the framing of tcp-framing.ts. */
export async function connectToPort(host: string, port: number, protocol: PortProtocol): Promise<Duplex> {
  if (protocol === "udp") return await connectUdp(host, port);
  const keepAlive = { keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_DELAY_MS };
  const socket = connect({ host, port, allowHalfOpen: true, noDelay: true, ...keepAlive });
  const timer = setTimeout(() => socket.destroy(new Error("connect timeout")), PORT_CONNECT_TIMEOUT_MS);
  await once(socket, "connect").finally(() => clearTimeout(timer));
  return socket.on("error", () => socket.destroy());
}

async function connectUdp(host: string, port: number): Promise<Duplex> {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4");
  const reader = new TcpMessageReader((datagram) => socket.send(datagram));
  const stream = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _, done) => {
      reader.push(chunk);
      done();
    },
    destroy: (error, done) => socket.close(() => done(error)),
  });
  stream.on("error", () => undefined).on("finish", () => stream.destroy());
  socket.on("error", (error) => stream.destroy(error));
  socket.on("message", (datagram) => {
    if (stream.readableLength < DATAGRAM_BUFFER_BYTES_MAX) stream.push(frameTcpMessage(datagram));
  });
  socket.connect(port, host);
  await once(socket, "connect");
  return stream;
}

/** Pipes one direction of a connection, and propagates errors and aborts. */
export function pipeSocket(from: Duplex, to: Duplex): void {
  from.on("error", () => to.destroy());
  // After a clean end of stream, the other side must be allowed to flush.
  from.on("close", () => {
    if (!from.readableEnded) to.destroy();
  });
  from.pipe(to);
}
