// The HTTP upgrade that turns an agent's request into a framed connection.
import type { IncomingMessage, Server } from "node:http";
import type { Duplex } from "node:stream";
import { AGENT_CONNECTION_PATH, AGENT_CONNECTION_UPGRADE } from "../../contract/agent-protocol.ts";
import type { Connection, ConnectionHandler } from "../../kernel/ports.ts";
import { SocketConnection } from "./socket-connection.ts";

const SWITCHING_PROTOCOLS_RESPONSE = [
  "HTTP/1.1 101 Switching Protocols",
  "Connection: Upgrade",
  `Upgrade: ${AGENT_CONNECTION_UPGRADE}`,
  "",
  "",
].join("\r\n");

const CHALLENGE = 'WWW-Authenticate: Basic realm="tepui-master-agents"\r\n';

/** @param status a status line such as `400 Bad Request` */
export function rejectUpgrade(socket: Duplex, status: string): void {
  socket.on("error", () => socket.destroy());
  const challenge = status.startsWith("401") ? CHALLENGE : "";
  const response = `HTTP/1.1 ${status}\r\n${challenge}Connection: close\r\nContent-Length: 0\r\n\r\n`;
  socket.end(response, () => socket.destroy());
}

/**
 * Whether an upgrade request asks for the agent protocol. Any other `Upgrade` header is optional and can be ignored.
 */
export function isAgentConnection(request: IncomingMessage): boolean {
  const path = (request.url ?? "").split("?", 1)[0];
  return path === AGENT_CONNECTION_PATH && request.headers.upgrade === AGENT_CONNECTION_UPGRADE;
}

/** Accepts an agent's upgrade request. The caller is responsible for closing the returned connection. */
export function acceptUpgrade(
  socket: Duplex,
  head: Uint8Array,
  accept: (connection: Connection) => ConnectionHandler,
): SocketConnection {
  socket.write(SWITCHING_PROTOCOLS_RESPONSE);
  const connection = new SocketConnection(socket);
  connection.attach(accept(connection), head);
  return connection;
}

/**
 * Serves an upgrade request as plain HTTP, which RFC 9110, 7.8 permits. Java's HttpClient offers HTTP/2 this way on
 * each first request. Node before 24.9 has no `shouldUpgradeCallback` and detaches the socket, so the request is
 * replayed without the header.
 * @param head the bytes after the headers
 */
export function serveWithoutUpgrade(
  server: Server,
  request: IncomingMessage,
  socket: Duplex,
  head: Uint8Array,
): void {
  const { method, url, httpVersion, rawHeaders } = request;
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const name = rawHeaders[at] ?? "";
    if (name.toLowerCase() !== "upgrade") lines.push(`${name}: ${rawHeaders[at + 1]}`);
  }
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join("\r\n")}\r\n\r\n`, "latin1"), head]));
  server.emit("connection", socket);
}
