// The Engine API's Unix socket and TCP port.
import { once } from "node:events";
import { lstat, unlink } from "node:fs/promises";
import { connect, createServer, type Server, type Socket } from "node:net";
import { TCP_KEEPALIVE_DELAY_MS } from "../../../contract/limits.ts";
import { errorMessage, hasCode } from "../../../kernel/errors.ts";
import { SOCKET_PATH_BYTES_MAX } from "./limits.ts";

const TLS_HANDSHAKE_RECORD = 0x16;
const OWNER_ONLY_UMASK = 0o177;
const HTTPS_ONLY =
  "Client sent an HTTP request to an HTTPS server. Run `tepui docker context` to set up the client.\n";

/** Only the process's user may connect. Replaces the socket file of a process that has died. */
export async function listenOnSocket(path: string, accept: (socket: Socket) => void): Promise<Server> {
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX)
    throw new Error(`the path ${path} is too long for a socket; choose a shorter one with --docker-socket`);
  await removeStaleSocket(path);
  const server = createServer({ allowHalfOpen: true }, accept);
  // `listen` creates the file synchronously. A later chmod would leave a moment in which others could connect.
  const umask = process.umask(OWNER_ONLY_UMASK);
  server.listen(path);
  process.umask(umask);
  await once(server, "listening").catch((error: unknown) => {
    throw new Error(`cannot listen on --docker-socket ${path}: ${errorMessage(error)}`);
  });
  return server;
}

async function removeStaleSocket(path: string): Promise<void> {
  const stats = await lstat(path).catch(() => undefined);
  if (stats === undefined) return;
  if (!stats.isSocket())
    throw new Error(`${path} exists and is not a socket; choose another path with --docker-socket`);
  const probe = connect(path);
  const isStale = await once(probe, "connect").then(
    () => false,
    (error: unknown) => hasCode(error, "ECONNREFUSED"),
  );
  probe.destroy();
  if (!isStale) throw new Error(`the socket ${path} is in use; choose another path with --docker-socket`);
  await unlink(path);
}

export async function listenOnPort(
  host: string,
  port: number,
  accept: (socket: Socket) => void,
): Promise<Server> {
  const options = {
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: TCP_KEEPALIVE_DELAY_MS,
  };
  const server = createServer(options, accept);
  await once(server.listen(port, host), "listening").catch((error: unknown) => {
    if (!hasCode(error, "EADDRINUSE")) throw error;
    throw new Error(`port ${port} for the Docker API is in use; choose another with --docker-port`);
  });
  return server;
}

/** Responds to plain HTTP with an error. */
export function requireTls(socket: Socket, onTls: () => void): void {
  socket.once("readable", () => {
    const bytes = socket.read() as Buffer | null;
    if (bytes?.[0] !== TLS_HANDSHAKE_RECORD) {
      socket.resume().end(`HTTP/1.0 400 Bad Request\r\nContent-Type: text/plain\r\n\r\n${HTTPS_ONLY}`);
      return;
    }
    socket.unshift(bytes);
    onTls();
  });
}
