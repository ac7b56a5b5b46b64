// Connects a client to a port of a container, for hosts that have no route to the container, or to its Docker socket.

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { AclObject } from "../../access/actions.ts";
import { namespaceNameOf } from "../../access/namespaces.ts";
import { ownerOfPorts } from "../../http/connections/owners.ts";
import { connections } from "../../http/connections/process-pool.ts";
import { ServerResponse } from "../../http/node-http.ts";
import { connectToPort, SOCKET_ACCEPT_WAIT_MS, SOCKET_PROTOCOL } from "../../http/port-connection.ts";
import { sendText } from "../../http/responses.ts";
import { splice } from "../../http/tcp-proxy.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { asId } from "../../kernel/ids.ts";
import { TUNNEL_DRAIN_MS_MAX } from "../limits.ts";
import type { AgentApi } from "./api.ts";
import { containerSubject } from "./subjects.ts";

const EXPECTED =
  "Expecting 'container', 'port' and 'protocol' (tcp or udp) in query, and the headers 'Connection: Upgrade' and 'Upgrade: tcp'";

const upgrades = new WeakSet<ServerResponse>();
const portTunnels = new WeakSet<Socket>();

/** For an agent that stops. A connection to a container's port first gets time to finish its request. */
export function closeUpgraded(socket: Socket): Promise<void> {
  if (portTunnels.has(socket)) setTimeout(() => socket.destroy(), TUNNEL_DRAIN_MS_MAX).unref();
  else socket.destroy();
  return new Promise((resolve) => socket.once("close", () => resolve()));
}

/** Lets an upgrade request pass through the same authentication as any other. */
export function responseToUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): ServerResponse {
  socket.on("error", () => socket.destroy());
  if (head.length > 0) socket.unshift(head);
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.once("finish", () => socket.destroySoon());
  upgrades.add(response);
  return response;
}

export async function serveTunnel(api: AgentApi, request: IncomingMessage, response: ServerResponse) {
  const query = new URL(request.url ?? "/", "http://agent").searchParams;
  const [id, port, protocol] = [
    query.get("container") ?? "",
    Number(query.get("port")),
    query.get("protocol"),
  ];
  const container = api.agent.state.containers.get(asId(id));
  const object: AclObject = container === undefined ? { id } : containerSubject(api.agent.state, container);
  const denial = api.client?.authorize([{ permission: "attach_containers_input", object }]) ?? null;
  if (denial !== null) return sendText(response, denial);
  // The services open a tunnel for every client of a container, so tunnels must not take the room that is kept for them.
  connections.assign(request.socket, ownerOfPorts(namespaceNameOf(object.role ?? "")));
  if (upgrades.has(response) && protocol === SOCKET_PROTOCOL)
    return await serveSocket(api, id, request, response);
  const isPort = Number.isInteger(port) && port > 0 && port <= 65_535;
  if (!upgrades.has(response) || !isPort || (protocol !== "tcp" && protocol !== "udp"))
    return sendText(response, { status: 400, text: EXPECTED });
  // On the host network, the port could be any program's.
  const address = container?.exit === undefined && container?.networks?.[0]?.ip_addresses?.[0]?.ip_address;
  if (!address)
    return sendText(response, { status: 404, text: `No running container ${id} has its own network` });
  portTunnels.add(request.socket);
  try {
    switchTo(await connectToPort(address, port, protocol), request, response);
  } catch (error) {
    sendText(response, { status: 502, text: `Cannot connect to port ${port}: ${errorMessage(error)}` });
  }
}

async function serveSocket(api: AgentApi, id: string, request: IncomingMessage, response: ServerResponse) {
  const listener = api.agent.controls(asId(id))?.dockerSocket;
  if (listener === undefined)
    return sendText(response, { status: 404, text: `No running container ${id} has a Docker socket` });
  const waiting = new AbortController();
  const stop = (): void => waiting.abort();
  const timer = setTimeout(stop, SOCKET_ACCEPT_WAIT_MS);
  request.socket.once("end", stop).once("close", stop);
  const client = await listener.accept(waiting.signal);
  clearTimeout(timer);
  if (client === undefined) sendText(response, { status: 408, text: "No client has connected" });
  else switchTo(client, request, response);
}

function switchTo(upstream: Duplex, { socket }: IncomingMessage, response: ServerResponse): void {
  if (socket.destroyed) return void upstream.destroy();
  response.detachSocket(socket);
  socket.allowHalfOpen = true;
  socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
  splice(socket, upstream);
}
