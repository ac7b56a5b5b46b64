// Serves the Engine API on the Docker sockets of containers and tasks. The agent listens, and this process collects each
// connection from it. A container therefore holds no credential, and its access ends with its task.

import type { Socket } from "node:net";
import { UNAUTHENTICATED } from "../../../http/connections/owners.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { acceptSocketClient } from "../../sdk/agent/index.ts";
import { Rights } from "../../shared/auth/rights.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError } from "../http/errors.ts";
import { type Container, pathOfContainer } from "../model.ts";
import { type LiveRun, liveRun } from "../streams/runs.ts";
import { SOCKET_RETRY_MS } from "./limits.ts";

/** `authorize` is called for each request, and throws an EngineError to refuse it. */
export type ServeConnection = (socket: Socket, engine: Engine, authorize: () => Caller) => void;

interface Served {
  readonly run: LiveRun;
  readonly ended: AbortController;
}

export class ApiSockets {
  readonly #engine: Engine;
  readonly #serve: ServeConnection;
  readonly #served = new Map<string, Served>();

  constructor(engine: Engine, serve: ServeConnection) {
    this.#engine = engine;
    this.#serve = serve;
  }

  start(): void {
    const { containers, tasks, signal } = this.#engine;
    const onChange = (before: Container | undefined, after: Container | undefined) =>
      this.#update((after ?? before)?.id ?? "", after);
    containers.watch(onChange);
    tasks.watch(onChange);
    for (const container of containers.all()) onChange(undefined, container);
    signal.addEventListener("abort", () => {
      for (const { ended } of this.#served.values()) ended.abort();
    });
  }

  #update(id: string, container: Container | undefined): void {
    const hasSocket = container?.definition.mounts.some(({ options }) => options?.isApiSocket) === true;
    const run = hasSocket && !this.#engine.signal.aborted ? liveRun(container) : undefined;
    const known = this.#served.get(id);
    if (known?.run.containerId === run?.containerId && known?.run.agentAddress === run?.agentAddress) return;
    known?.ended.abort();
    this.#served.delete(id);
    if (container === undefined || run === undefined) return;
    const ended = new AbortController();
    this.#served.set(id, { run, ended });
    this.#accept(container, run, ended.signal).catch(this.#engine.fail);
  }

  async #accept(container: Container, run: LiveRun, signal: AbortSignal): Promise<void> {
    const { agentClient, clock } = this.#engine;
    const sockets = new Set<Socket>();
    signal.addEventListener("abort", () => {
      for (const socket of sockets) socket.destroy();
    });
    while (!signal.aborted) {
      const socket = await acceptSocketClient(agentClient, run.agentAddress, run.containerId, signal).catch(
        () => undefined,
      );
      if (signal.aborted) socket?.destroy();
      else if (socket === undefined) await delay(clock, SOCKET_RETRY_MS, signal);
      else if (socket !== null && !socket.destroyed) {
        sockets.add(socket);
        socket.once("close", () => sockets.delete(socket));
        connections.admit(socket, UNAUTHENTICATED, pathOfContainer(container));
        this.#serve(socket, this.#engine, () => this.#callerOf(container, run));
      }
    }
  }

  #callerOf(container: Container, { ipAddress }: LiveRun): Caller {
    const { namespace } = container;
    if (this.#engine.namespaces.current.policies.get(namespace)?.dockerSocket !== true)
      throw new EngineError(
        403,
        `The workload policy of namespace '${namespace}' no longer allows Docker's socket (rule docker-socket)`,
      );
    const principal = `docker-socket:${pathOfContainer(container)}`;
    const grant = {
      rules: [{ isAllowed: true, paths: [`/${namespace}`, `/${namespace}/%`] }],
      denial: "a container's socket is limited to its namespace",
    };
    const rights = new Rights({
      principal,
      role: "member",
      memberships: [{ namespace, role: "developer" }],
      view: grant,
      change: grant,
      runAs: () => Promise.resolve(undefined),
    });
    // A null address would mean a client on this machine.
    return { namespace, principal, rights, isRedacted: false, address: ipAddress ?? "0.0.0.0" };
  }
}
