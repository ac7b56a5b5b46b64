// Connections to a container's port, and the agents' tunnel that carries them for hosts without a route to it.
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";
import { Duplex } from "node:stream";
import { frameTcpMessage, TcpMessageReader } from "./tcp-framing.ts";
import { dial } from "./tcp-proxy.ts";

/** `GET` with `container`, `port` and `protocol` in the query, and `Upgrade: tcp`. Responds 101, or 502 if refused. */
export const TUNNEL_PATH = "/tepui/v1/agent/tunnel";
/** With this `protocol`, the tunnel leads to the next client of the container's Docker socket. */
export const SOCKET_PROTOCOL = "docker-socket";
/** Without such a client, the response is 408 after this time. */
export const SOCKET_ACCEPT_WAIT_MS = 20_000;
/** Further datagrams are dropped while this many bytes wait for a slow reader. */
export const DATAGRAM_BUFFER_BYTES_MAX = 256 * 1024;

export type PortProtocol = "tcp" | "udp";

/** For UDP, the stream carries datagrams in the framing of tcp-framing.ts. */
export function connectToPort(host: string, port: number, protocol: PortProtocol): Promise<Duplex> {
  return protocol === "udp" ? connectUdp(host, port) : dial({ host, port });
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
