// Opens connections that tie up a master's resources: idle ones, incomplete requests, and clients that never read the
// response.
import { once } from "node:events";
import { connect, type Socket } from "node:net";

export interface SlowClientCounts {
  /** Connections that send nothing. */
  readonly idle: number;
  /** Half stall in the request headers, half in the body. */
  readonly unfinished: number;
  /** Connections that request `/state` and never read the response. */
  readonly unread: number;
}

export interface SlowClients {
  readonly idle: readonly Socket[];
  /** Closes all connections. */
  close(): Promise<void>;
}

const CONNECT_CONCURRENCY = 200;
const PARTIAL_HEADERS = "GET /state HTTP/1.1\r\nHost: slow\r\nX-More: ";
const PARTIAL_BODY =
  'POST /api/v1 HTTP/1.1\r\nHost: slow\r\nContent-Type: application/json\r\nContent-Length: 99\r\n\r\n{"type":';
const UNREAD_REQUEST = "GET /state HTTP/1.1\r\nHost: unread\r\n\r\n";

/** @param api `host:port` of a master that the benchmark has started */
export async function openSlowClients(
  api: string,
  { idle, unfinished, unread }: SlowClientCounts,
): Promise<SlowClients> {
  const waiting = await openSockets(api, idle);
  const slow = await openSockets(api, unfinished);
  for (const [i, socket] of slow.entries())
    socket.resume().write(i % 2 === 0 ? PARTIAL_HEADERS : PARTIAL_BODY);
  const closed = await openSockets(api, unread);
  for (const socket of closed) socket.pause().write(UNREAD_REQUEST);
  const all = [...waiting, ...slow, ...closed];
  return {
    idle: waiting,
    async close() {
      await Promise.all(all.filter((socket) => !socket.closed).map(destroy));
    },
  };
}

async function openSockets(api: string, count: number): Promise<readonly Socket[]> {
  const [host = "", port = ""] = api.split(":");
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const more = Array.from({ length: Math.min(CONNECT_CONCURRENCY, count - sockets.length) }, async () => {
      const socket = connect(Number(port), host).on("error", () => socket.destroy());
      await once(socket, "connect");
      return socket;
    });
    sockets.push(...(await Promise.all(more)));
  }
  return sockets;
}

async function destroy(socket: Socket): Promise<void> {
  const closed = once(socket, "close");
  socket.destroy();
  await closed;
}
