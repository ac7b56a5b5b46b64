// A local TCP or Unix socket forwarder. It gives Kubernetes' programs a fixed address for servers that move.
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { parseAddress } from "../../../kernel/address.ts";
import { FORWARD_CONNECT_TIMEOUT_MS, FORWARD_KEEPALIVE_MS } from "./limits.ts";

/** Port 0 selects a free port. */
export type ListenAddress = { readonly host: string; readonly port: number } | { readonly path: string };

export interface Forwarder {
  /** Zero for a Unix socket. */
  readonly port: number;
  /** Replaces the `host:port` targets, and closes the connections to those that are no longer listed. */
  setTargets(targets: readonly string[]): void;
  close(): Promise<void>;
}

/** Each connection goes to the first target that accepts it, starting with the one that accepted the last. */
export async function forward(listen: ListenAddress, initial: readonly string[] = []): Promise<Forwarder> {
  let targets = initial;
  let preferred: string | undefined;
  /** The target of each client; undefined while it connects. */
  const clients = new Map<Socket, string | undefined>();

  async function serve(client: Socket): Promise<void> {
    clients.set(client, undefined);
    client.on("error", () => client.destroy()).once("close", () => clients.delete(client));
    for (const target of targets.toSorted((a, b) => Number(b === preferred) - Number(a === preferred))) {
      const upstream = await dial(target);
      if (upstream === null) continue;
      if (client.destroyed || !targets.includes(target)) {
        upstream.destroy();
        break;
      }
      preferred = target;
      clients.set(client, target);
      return splice(client, upstream);
    }
    client.destroy();
  }

  const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => void serve(client));
  await once(server.listen(listen), "listening");
  const address = server.address();
  return {
    port: typeof address === "string" ? 0 : (address?.port ?? 0),
    setTargets(next) {
      targets = next;
      for (const [client, target] of clients)
        if (target !== undefined && !next.includes(target)) client.destroy();
    },
    close() {
      for (const client of clients.keys()) client.destroy();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  };
}

async function dial(target: string): Promise<Socket | null> {
  const address = parseAddress(target, 443);
  if (!address.ok) return null;
  const socket = connect({ ...address.value, allowHalfOpen: true, noDelay: true });
  socket.on("error", () => socket.destroy());
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(FORWARD_CONNECT_TIMEOUT_MS) });
    return socket.setKeepAlive(true, FORWARD_KEEPALIVE_MS);
  } catch {
    socket.destroy();
    return null;
  }
}

function splice(client: Socket, upstream: Socket): void {
  for (const [from, to] of [
    [client, upstream],
    [upstream, client],
  ] as const) {
    from.pipe(to);
    // After a clean end, the peer may still have data to flush.
    from.once("close", () => (from.readableEnded ? to.destroySoon() : to.destroy()));
  }
}
