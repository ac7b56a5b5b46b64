// Listens on one published port, and proxies its TCP connections or UDP flows to the backends.

import type { RemoteInfo, Socket as UdpSocket } from "node:dgram";
import { PassThrough } from "node:stream";
import { type Binder, NEW_SOCKETS } from "../../../http/binder.ts";
import { ownerOfPorts } from "../../../http/connections/owners.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { DATAGRAM_BUFFER_BYTES_MAX } from "../../../http/port-connection.ts";
import { frameTcpMessage, TcpMessageReader } from "../../../http/tcp-framing.ts";
import { listenAndProxy } from "../../../http/tcp-proxy.ts";
import { hasCode } from "../../../kernel/errors.ts";
import type { Backends } from "./backends.ts";
import { UDP_FLOW_IDLE_MS, UDP_FLOWS_MAX } from "./limits.ts";
import type { HostPort } from "./model.ts";

/** Frees the port. Established TCP connections continue. */
export type StopListening = () => void;

/** Rejects with Node's error, such as EADDRINUSE. */
export async function listen(
  port: HostPort,
  backends: Backends,
  binder = NEW_SOCKETS,
): Promise<StopListening> {
  const listenOn = port.protocol === "tcp" ? listenTcp : listenUdp;
  if (port.hostIp !== "") return await listenOn(port.hostIp, port, backends, binder);
  return await listenOn("::", port, backends, binder).catch((error: unknown) => {
    if (hasCode(error, "EADDRINUSE") || hasCode(error, "EACCES")) throw error;
    return listenOn("0.0.0.0", port, backends, binder);
  });
}

async function listenTcp(
  host: string,
  port: HostPort,
  backends: Backends,
  binder: Binder,
): Promise<StopListening> {
  const address = { host, port: port.hostPort, ipv6Only: port.hostIp === "::", binder };
  const server = await listenAndProxy(
    address,
    async (client) => (await backends.connect(client))?.stream,
    () => backends.namespace,
  );
  return () => void server.close();
}

/** The datagrams of one client, which all go to one backend. */
interface Flow {
  readonly outgoing: PassThrough;
  readonly idle: NodeJS.Timeout;
  containerId?: string;
}

async function listenUdp(
  address: string,
  port: HostPort,
  backends: Backends,
  binder: Binder,
): Promise<StopListening> {
  const socket = await binder.udp({ host: address, port: port.hostPort, ipv6Only: port.hostIp === "::" });
  /** In the order of their last use. */
  const flows = new Map<string, Flow>();
  socket.on("error", () => undefined);
  socket.on("message", (datagram, client) => {
    const key = `${client.address} ${client.port}`;
    const known = flows.get(key);
    if (known?.containerId !== undefined && !backends.has(known.containerId)) known.outgoing.destroy();
    const flow = known?.outgoing.destroyed === false ? known : openFlow(socket, client, backends);
    if (flow !== known) flow.outgoing.once("close", () => flows.get(key) === flow && flows.delete(key));
    flows.delete(key);
    flows.set(key, flow);
    for (const [oldest, { outgoing }] of flows) {
      if (flows.size <= UDP_FLOWS_MAX) break;
      flows.delete(oldest);
      outgoing.destroy();
    }
    flow.idle.refresh();
    if (flow.outgoing.writableLength < DATAGRAM_BUFFER_BYTES_MAX)
      flow.outgoing.write(frameTcpMessage(datagram));
  });
  return () => {
    for (const { outgoing } of flows.values()) outgoing.destroy();
    socket.close();
  };
}

function openFlow(socket: UdpSocket, { address, port }: RemoteInfo, backends: Backends): Flow {
  const outgoing = new PassThrough();
  connections.admit(outgoing, ownerOfPorts(backends.namespace), address);
  const close = (): void => void outgoing.destroy();
  const flow: Flow = { outgoing, idle: setTimeout(close, UDP_FLOW_IDLE_MS) };
  outgoing.once("close", () => clearTimeout(flow.idle));
  const responses = new TcpMessageReader((datagram) => {
    if (outgoing.destroyed) return;
    flow.idle.refresh();
    socket.send(datagram, port, address);
  });
  void backends.connect(outgoing).then((upstream) => {
    if (upstream === undefined || outgoing.destroyed) {
      upstream?.stream.destroy();
      close();
      return;
    }
    flow.containerId = upstream.containerId;
    outgoing.once("close", () => upstream.stream.destroy()).pipe(upstream.stream);
    upstream.stream.on("data", (bytes: Buffer) => responses.push(bytes));
    upstream.stream.once("end", close).once("close", close);
  });
  return flow;
}
