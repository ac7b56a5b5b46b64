// The proxy's process: an HTTP server on a socket that only its user can open.

import { once } from "node:events";
import { chmod, rm } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { EngineRequest, responseOnReleased } from "../../../../frameworks/docker/http/hijack.ts";
import { buildVersion } from "../../../../host/version.ts";
import { ChunkedResponse } from "../../../../http/connections/chunked-response.ts";
import { releaseAfterHeaders } from "../../../../http/connections/upgrades.ts";
import { Server } from "../../../../http/node-http.ts";
import { Semaphore } from "../../../../kernel/concurrency/semaphore.ts";
import { keepRefreshing } from "../../../client/follow-masters.ts";
import { CONTROL_PATH, PROXY_PROTOCOL, type ProxyPaths, type ProxyStatus } from "./control.ts";
import { lstatIfPresent } from "./copies/scan.ts";
import { type Call, respond, respondError, tunnel } from "./forward.ts";
import { handle } from "./handlers.ts";
import { PROXY_EXIT_POLL_MS, PROXY_RESCAN_MS, PROXY_TICK_MS } from "./limits.ts";
import { Reports } from "./reports.ts";
import { returnUnattended } from "./round-trip/exit.ts";
import { Tracker } from "./tracker.ts";
import { openWorkstation } from "./workstation.ts";

/** Also releases the connection for every upgrade that the client asks for, whatever its path. */
class ProxyRequest extends EngineRequest {
  override get upgrade(): boolean {
    return super.upgrade || this.headers.upgrade !== undefined;
  }

  override set upgrade(_isRequested: boolean) {
    // The getter decides.
  }
}

export interface RunningProxy {
  /** Resolves after `close`, or when the socket has been removed or belongs to another proxy. */
  readonly closed: Promise<unknown>;
  close(): void;
}

export async function startProxy(paths: ProxyPaths): Promise<RunningProxy> {
  const workstation = await openWorkstation(paths);
  const { upstream } = workstation;
  const tracker = new Tracker(workstation, paths.containers);
  const reports = new Reports(paths.reports);
  const version = buildVersion();
  const agentPaths = new Set<string>();
  const planning = new Semaphore(1);
  const context = { ...workstation, tracker, reports, agentPaths, planning };
  async function control({ request, response }: Call): Promise<void> {
    if (request.method === "POST") await upstream.reload().then(() => tracker.refresh());
    const status: ProxyStatus = {
      version,
      protocol: PROXY_PROTOCOL,
      pid: process.pid,
      server: upstream.server,
      paths: tracker.status(),
    };
    respond(response, 200, status);
  }
  const server = new Server(
    {
      IncomingMessage: ProxyRequest,
      ServerResponse: ChunkedResponse,
      requestTimeout: 0,
      keepAliveTimeout: 0,
    },
    (request, response) => {
      const call = { ...context, request, response };
      (request.url === CONTROL_PATH ? control : handle)(call).catch((error: unknown) =>
        respondError(response, error),
      );
    },
  );
  server.on("connection", releaseAfterHeaders);
  server.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on("error", () => socket.destroy());
    if (head.length > 0) socket.unshift(head);
    tunnel(upstream, request, socket).catch((error: unknown) =>
      respondError(responseOnReleased(request, socket), error),
    );
  });
  await rm(paths.socket, { force: true });
  await once(server.listen(paths.socket), "listening");
  await chmod(paths.socket, 0o600);
  const { ino } = lstatIfPresent(paths.socket) ?? {};
  const ended = new AbortController();
  void keepRefreshing(() => upstream.followMasters(), ended.signal);
  const timers = [
    setInterval(() => (lstatIfPresent(paths.socket)?.ino === ino ? tracker.tick() : close()), PROXY_TICK_MS),
    setInterval(() => void tracker.forgetRemoved().catch(() => undefined), PROXY_RESCAN_MS),
    setInterval(() => void returnUnattended(context).catch(() => undefined), PROXY_EXIT_POLL_MS),
  ];
  function close(): void {
    for (const timer of timers) clearInterval(timer);
    tracker.close();
    // Closing the server removes the socket's path, which may be another proxy's by now.
    if (lstatIfPresent(paths.socket)?.ino === ino) server.close();
    server.unref().closeAllConnections();
    ended.abort();
  }
  return { closed: once(ended.signal, "abort"), close };
}
