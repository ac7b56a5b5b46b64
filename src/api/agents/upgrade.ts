// The HTTP upgrade that turns an agent's request into a framed connection.
import type { IncomingMessage } from "node:http";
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
