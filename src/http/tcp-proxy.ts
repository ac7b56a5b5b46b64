// The TCP proxy of the ingress, Docker's published ports and API, Kubernetes' gateway and forwarders, and the agents'
// tunnel. Each of them only chooses the target.

import { once } from "node:events";
import { connect, createServer, type ListenOptions, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { TCP_KEEPALIVE_DELAY_MS } from "../contract/limits.ts";
import type { Address } from "../kernel/address.ts";
import { type Binder, NEW_SOCKETS } from "./binder.ts";
import { setConnectTimeout } from "./connect-timeout.ts";
import { ownerOfPorts } from "./connections/owners.ts";
import { connections } from "./connections/process-pool.ts";

/** After this time, the next target is tried. */
export const DIAL_TIMEOUT_MS = 3_000;
/** After one side has closed, the other has this long to read what was already received for it. */
const ABORT_FLUSH_MS_MAX = 5_000;

/** Without keepalive, a peer that vanished would occupy a connection forever. */
const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true, keepAlive: true } as const;

/**
 * Proxies each client to the stream that `connectFor` returns, and disconnects it if there is none.
 * Rejects with Node's error, such as EADDRINUSE. Established connections outlive the server's `close`.
 * @param namespaceOf the namespace toward whose share the port's connections count
 */
export async function listenAndProxy(
  { binder = NEW_SOCKETS, ...address }: ListenOptions & { readonly binder?: Binder },
  connectFor: (client: Socket) => Promise<Duplex | undefined>,
  namespaceOf?: () => string | undefined,
): Promise<Server> {
  const options = { ...SOCKET_OPTIONS, keepAliveInitialDelay: TCP_KEEPALIVE_DELAY_MS, pauseOnConnect: true };
  const server = createServer(options, (client) => {
    client.on("error", () => client.destroy());
    connections.admit(client, ownerOfPorts(namespaceOf?.()));
    connectFor(client).then(
      (upstream) => splice(client, upstream),
      () => client.destroy(),
    );
  });
  await binder.tcp(server, address);
  // A failed accept concerns only that connection.
  return server.on("error", () => undefined);
}

export interface DialOptions {
  readonly timeoutMs?: number;
  /** Idle time before TCP keepalive probes start. */
  readonly keepAliveMs?: number;
}

export async function dial({ host, port }: Address, options: DialOptions = {}): Promise<Socket> {
  const { timeoutMs = DIAL_TIMEOUT_MS, keepAliveMs = TCP_KEEPALIVE_DELAY_MS } = options;
  const socket = connect({ host, port, ...SOCKET_OPTIONS, keepAliveInitialDelay: keepAliveMs });
  setConnectTimeout(socket, timeoutMs);
  await once(socket, "connect");
  return socket.on("error", () => socket.destroy());
}

/** Tries the targets in order, while the client is connected. A target fails by rejecting or by returning undefined. */
export async function connectToFirst<Target, Connection>(
  client: Pick<Duplex, "destroyed">,
  targets: readonly Target[],
  connectTo: (target: Target) => Promise<Connection | undefined>,
): Promise<Connection | undefined> {
  for (const target of targets) {
    if (client.destroyed) break;
    const connection = await connectTo(target).catch(() => undefined);
    if (connection !== undefined) return connection;
  }
  return undefined;
}

/** The order of the targets for the `turn`th connection of a round robin. */
export function inTurn<Target>(targets: readonly Target[], turn: number): readonly Target[] {
  const first = turn % Math.max(1, targets.length);
  return [...targets.slice(first), ...targets.slice(0, first)];
}

/** Connects two streams in both directions, with half-close. If either is missing or closed, closes the other. */
export function splice(client: Duplex, upstream: Duplex | undefined): void {
  if (upstream === undefined || upstream.destroyed || client.destroyed) {
    upstream?.destroy();
    client.destroy();
    return;
  }
  client.pipe(upstream).pipe(client);
  closeAfter(client, upstream);
  closeAfter(upstream, client);
}

/** For a server that never half-closes. Otherwise a client that ignores the end would keep its connection forever. */
export function withoutHalfClose<Upstream extends Duplex>(upstream: Upstream): Upstream {
  return upstream.once("end", () => upstream.destroy());
}

function closeAfter(from: Duplex, to: Duplex): void {
  from.on("error", () => from.destroy());
  from.once("close", () => {
    if (to.destroyed) return;
    const destroyLater = (): void => {
      const timer = setTimeout(() => to.destroy(), ABORT_FLUSH_MS_MAX).unref();
      to.once("close", () => clearTimeout(timer));
    };
    if (!from.readableEnded) destroyLater();
    // Closing a socket whose peer still writes resets the connection, so that the peer reads an error instead of the end.
    to.resume().end(() => (to.readableEnded ? to.destroy() : destroyLater()));
  });
}
