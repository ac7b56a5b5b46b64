// The UDP and TCP sockets of a DNS server. An address that cannot be bound is reported and retried.

import type { RemoteInfo, Socket as UdpSocket } from "node:dgram";
import { createServer, type Server, type Socket } from "node:net";
import { type Binder, NEW_SOCKETS } from "../../http/binder.ts";
import { connections } from "../../http/connections/process-pool.ts";
import { frameTcpMessage, TcpMessageReader } from "../../http/tcp-framing.ts";
import { type Address, formatAddress } from "../../kernel/address.ts";
import type { Transport } from "../forwarding/forwarder.ts";
import { TCP_IDLE_MS_MAX } from "../limits.ts";
import { Bindings } from "./bindings.ts";

/**
 * Never rejects.
 * @param from the client's address
 * @returns the response, or null to send none
 */
export type Respond = (
  message: Buffer,
  transport: Transport,
  from: string,
) => Buffer | null | Promise<Buffer | null>;

export interface DnsListener {
  /** The bound addresses, with the actual port if 0 was requested. */
  readonly addresses: readonly Address[];
  close(): void;
}

/** @param onBindError called with the `host:port` that cannot be bound, and the reason */
export async function startDnsListener(
  hosts: readonly string[],
  port: number,
  respond: Respond,
  onBindError: (address: string, reason: string) => void,
): Promise<DnsListener> {
  const bindings = new Bindings(
    (host) => openBoth(host, port, respond),
    (host, reason) => onBindError(formatAddress({ host, port }), reason),
  );
  await Promise.all(hosts.map((host) => bindings.add(host)));
  return {
    get addresses() {
      return bindings.sockets.map(({ address }) => address);
    },
    close: () => bindings.close(),
  };
}

export interface SocketPair {
  readonly address: Address;
  close(): void;
}

/** Rejects unless both the UDP and the TCP port can be bound. */
export async function openBoth(
  host: string,
  port: number,
  respond: Respond,
  binder: Binder = NEW_SOCKETS,
): Promise<SocketPair> {
  const clients = new Set<Socket>();
  const tcp = createTcpServer(respond, clients);
  await binder.tcp(tcp, { host, port });
  const bound = tcp.address();
  const address = { host, port: bound !== null && typeof bound === "object" ? bound.port : port };
  const closeTcp = () => {
    tcp.close();
    for (const connection of clients) connection.destroy();
  };
  const udp = await binder.udp(address).catch((error: unknown) => {
    closeTcp();
    throw error;
  });
  serveUdp(udp, respond);
  return {
    address,
    close: () => {
      udp.close();
      closeTcp();
    },
  };
}

function serveUdp(socket: UdpSocket, respond: Respond): void {
  const reply = async (message: Buffer, from: RemoteInfo): Promise<void> => {
    const response = await respond(message, "udp", from.address);
    // The client or this socket may be gone by now.
    if (response !== null) trySending(socket, response, from);
  };
  socket.on("message", (message, from) => void reply(message, from));
  socket.on("error", () => undefined);
}

function trySending(socket: UdpSocket, response: Buffer, { port, address }: RemoteInfo): void {
  try {
    socket.send(response, port, address, () => undefined);
  } catch {
    // The socket is closed.
  }
}

function createTcpServer(respond: Respond, clients: Set<Socket>): Server {
  const server = createServer((connection) => {
    connections.admit(connection);
    clients.add(connection);
    connection.once("close", () => clients.delete(connection));
    serve(connection, respond);
  });
  return server.on("error", () => undefined);
}

/** Handles one query at a time. The connection is paused meanwhile. */
function serve(connection: Socket, respond: Respond): void {
  const from = connection.remoteAddress ?? "";
  let queue = Promise.resolve();
  const reply = async (message: Buffer): Promise<void> => {
    const response = await respond(message, "tcp", from);
    if (response === null) connection.destroy();
    else if (connection.writable) connection.write(frameTcpMessage(response));
  };
  const messages = new TcpMessageReader((message) => {
    connections.onRequest(connection);
    connection.pause();
    queue = queue.then(() => reply(message)).then(() => void connection.resume());
  });
  connection.setTimeout(TCP_IDLE_MS_MAX, () => connection.destroy());
  connection.on("error", () => connection.destroy());
  connection.on("data", (bytes: Buffer) => messages.push(bytes));
}
