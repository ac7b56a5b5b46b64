// Connects to the first of several TLS servers that responds. A machine that hangs still accepts TCP connections.
import type { Socket } from "node:net";
import { hedge } from "./hedge.ts";

/** After this time without a response, the next server is tried as well. */
const CONNECTION_HEDGE_MS = 500;

const TIMERS = {
  after(delayMs: number, action: () => void) {
    const timer = setTimeout(action, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

/**
 * @param open passes its socket to `track`, which closes it if another server is faster
 * @returns the first result of `open`; rejects with the last error if all fail
 */
export async function hedgeConnections<Server, Opened extends { readonly socket: Socket }>(
  servers: readonly Server[],
  open: (server: Server, track: (socket: Socket) => void) => Promise<Opened>,
): Promise<Opened> {
  const sockets = new Set<Socket>();
  let winner: Opened | undefined;
  const track = (socket: Socket): void =>
    void (winner === undefined ? sockets.add(socket) : socket.destroy());
  try {
    winner = await hedge(TIMERS, CONNECTION_HEDGE_MS, servers, (server) => open(server, track));
    return winner;
  } finally {
    for (const socket of sockets) if (socket !== winner?.socket) socket.destroy();
  }
}

/**
 * For a proxy that passes TLS through. Sends the client's first message to the targets, and the first response to the client.
 * @returns undefined if no target responds
 */
export async function greetTargets(
  client: Socket,
  greeting: Buffer,
  targets: readonly string[],
  connectTo: (target: string) => Promise<Socket | undefined>,
): Promise<{ readonly target: string; readonly socket: Socket } | undefined> {
  if (targets.length === 0) return undefined;
  const greeted = await hedgeConnections(targets, async (target, track) => {
    const socket = client.destroyed ? undefined : await connectTo(target);
    if (socket === undefined) throw new Error(`cannot connect to ${target}`);
    track(socket);
    const abort = (): void => void socket.destroy();
    if (client.destroyed) abort();
    client.once("close", abort);
    socket.write(greeting);
    const response = await firstMessage(socket);
    client.off("close", abort);
    if (response === null) throw new Error(`${target} did not respond`);
    return { target, socket, response };
  }).catch(() => undefined);
  if (greeted !== undefined) client.write(greeted.response);
  return greeted;
}

/** Null if the socket ends without data. */
export function firstMessage(socket: Socket): Promise<Buffer | null> {
  return new Promise((resolve) => {
    if (socket.destroyed) resolve(null);
    else socket.once("readable", () => resolve(socket.read())).once("close", () => resolve(null));
  });
}
