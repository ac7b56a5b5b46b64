// The Engine API in one services process. The leader serves connections, and a standby passes them to the leader.

import { setMaxListeners } from "node:events";
import type { AddressInfo, Server, Socket } from "node:net";
import { ownerOfClient, sharedOwner } from "../../../http/connections/owners.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import type { TlsPort } from "../../../http/server.ts";
import { peekServerName } from "../../../http/server-name.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import type { KeyStore } from "../../sdk/index.ts";
import type { Engine } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Route } from "../http/route.ts";
import { EngineServer, type Session } from "../http/server.ts";
import { type AccessOptions, authorize, type Client } from "./access.ts";
import {
  type Authority,
  issueProcessCertificate,
  LEADER_SERVER_NAME,
  loadOrCreateAuthority,
  newGrant,
  signClientCertificate,
} from "./authority.ts";
import type { CertificateIssuer, CertificateRequest, IssuedCertificate } from "./issuer.ts";
import { DOCKER_LEADER_POLL_MS, DOCKER_LEADER_WAIT_MS_MAX, DOCKER_REPLACED_CHECK_MS } from "./limits.ts";
import { listenOnPort, listenOnSocket, requireTls } from "./listeners.ts";
import { TlsEndpoint } from "./tls-endpoint.ts";

export interface DockerListeners {
  readonly socketPath?: string | undefined;
  readonly port?: number | undefined;
}

export interface DockerApiOptions extends AccessOptions {
  readonly routes: readonly Route[];
  readonly store: KeyStore;
  readonly logger: Logger;
  /** The engine, while it is active in this process. */
  engine(): Engine | undefined;
  /** `host:port` of the leader's services API, if another process is the leader. */
  otherLeader(): string | undefined;
  /** The names and addresses under which clients reach this process. */
  hosts(): readonly string[];
}

interface Tls {
  readonly authority: Authority;
  readonly endpoint: TlsEndpoint;
}

export class DockerApi implements CertificateIssuer {
  readonly #options: DockerApiOptions;
  readonly #server: EngineServer;
  readonly #listeners: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #socketsByTerm = new WeakMap<Engine, Set<Socket>>();
  #port: number | undefined;
  #tls: Promise<Tls> | undefined;
  #forwarding: { readonly leader: string; readonly signal: AbortSignal } | undefined;
  #isClosed = false;

  constructor(options: DockerApiOptions) {
    this.#options = options;
    this.#server = new EngineServer(options);
  }

  /** Undefined unless the API listens on a TCP port. */
  get port(): number | undefined {
    return this.#port;
  }

  /** @throws Error that names the setting to change */
  async listen(host: string, { socketPath, port }: DockerListeners): Promise<void> {
    if (socketPath !== undefined) {
      const accept = (socket: Socket) =>
        void this.#route(this.#track(socket), { grant: null, address: null }, false);
      this.#addListener(await listenOnSocket(socketPath, accept));
    }
    if (port !== undefined) {
      const accept = (socket: Socket) => requireTls(this.#track(socket), () => this.#acceptTls(socket));
      const listener = await listenOnPort(host, port, accept);
      this.#addListener(listener);
      this.#port = (listener.address() as AddressInfo).port;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const listener of this.#listeners) listener.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Issues this process's certificate again for the next connection, after `hosts` has changed. */
  renewCertificate(): void {
    this.#tls = undefined;
  }

  /**
   * Takes the standbys' connections from the services port, which is the only port of the leader that they know.
   * @param port undefined if the services API has no TLS
   */
  sharePort(port: TlsPort | undefined): TlsPort {
    return {
      allowsPlain: (request) => port?.allowsPlain(request) ?? true,
      open: (serve) => {
        const acceptor = port?.open(serve) ?? { accept: serve, close: () => undefined };
        const accept = (socket: Socket): void =>
          peekServerName(socket, (name) =>
            name === LEADER_SERVER_NAME ? this.#acceptTls(this.#track(socket)) : acceptor.accept(socket),
          );
        return { accept, close: () => acceptor.close() };
      },
    };
  }

  async issue({ namespace, credential, request }: CertificateRequest): Promise<IssuedCertificate> {
    const nowMs = this.#options.clock.wallMs();
    const grant = newGrant(namespace, credential, nowMs);
    const client = { grant, address: null };
    const { principal } = await authorize(this.#options, client, "view");
    const isReadOnly = await authorize(this.#options, client, "change").then(
      () => false,
      () => true,
    );
    const { authority } = await this.#loadTls();
    const subject = { request, name: principal ?? "anonymous", grant };
    const certificate = await signClientCertificate(authority, subject, nowMs).catch(() => {
      throw new EngineError(422, "request must be a certificate signing request in PEM format");
    });
    const expiresAt = new Date(grant.expiresAt).toISOString();
    const socket = this.#options.namespaces.current.policies.get(namespace)?.dockerSocket === true && {
      hasSocket: true as const,
    };
    return { ca: authority.ca.cert, certificate, namespace, principal, isReadOnly, ...socket, expiresAt };
  }

  #addListener(listener: Server): void {
    listener.on("error", (error) => this.#options.logger.error("Docker API", { error: error.message }));
    this.#listeners.push(listener);
  }

  #track(socket: Socket): Socket {
    connections.admit(socket);
    this.#sockets.add(socket);
    return socket.on("error", () => socket.destroy()).once("close", () => this.#sockets.delete(socket));
  }

  /** Loaded on demand, because a process that only serves its Unix socket needs no CA. */
  #loadTls(): Promise<Tls> {
    this.#tls ??= this.#createTls().catch((error: unknown) => {
      this.#tls = undefined;
      this.#options.logger.warn("cannot load the Docker API's CA", { error: errorMessage(error) });
      throw new EngineError(503, `Cannot load the Docker API's CA from the store: ${errorMessage(error)}`);
    });
    return this.#tls;
  }

  async #createTls(): Promise<Tls> {
    const { store, clock, hosts, logger } = this.#options;
    const authority = await loadOrCreateAuthority(store, clock.wallMs());
    const endpoint = new TlsEndpoint({
      authority,
      certificate: await issueProcessCertificate(authority, hosts(), clock.wallMs()),
      logger,
      onClient: (socket, client, isForwarded) => void this.#route(socket, client, isForwarded),
    });
    return { authority, endpoint };
  }

  #acceptTls(socket: Socket): void {
    this.#loadTls().then(
      ({ endpoint }) => (socket.destroyed ? undefined : endpoint.accept(socket)),
      () => socket.destroy(),
    );
  }

  /** A forwarded connection is never forwarded again. */
  async #route(socket: Socket, client: Client, isForwarded: boolean): Promise<void> {
    const { clock, engine, otherLeader } = this.#options;
    const deadline = clock.monotonicMs() + DOCKER_LEADER_WAIT_MS_MAX;
    let reason = "the services have no leader, or the leader is still starting";
    while (!socket.destroyed) {
      const active = engine();
      if (active !== undefined)
        return this.serve(socket, active, (access) => authorize(this.#options, client, access));
      const leader = isForwarded ? undefined : otherLeader();
      try {
        if (leader !== undefined) return await this.#forward(socket, client, leader);
      } catch (error) {
        reason = `the leader at ${leader} does not serve it (${errorMessage(error)}). Every services process needs --docker-port`;
      }
      if (clock.monotonicMs() >= deadline) return this.#serveUnavailable(socket, reason);
      await delay(clock, DOCKER_LEADER_POLL_MS);
    }
  }

  /** The leader enforces the deadline for the first request, and authorizes each one. */
  async #forward(socket: Socket, client: Client, leader: string): Promise<void> {
    await (await this.#loadTls()).endpoint.forward(socket, client, leader, this.#whenReplaced(leader));
    const owner = await authorize(this.#options, client, "view").then(
      ({ principal, rights }) => ownerOfClient(principal, rights?.client),
      () => sharedOwner("unauthorized Docker clients"),
    );
    connections.assign(socket, owner);
  }

  /** A leader whose machine hangs or loses power closes no connections. They share this signal. */
  #whenReplaced(leader: string): AbortSignal {
    if (this.#forwarding?.leader === leader) return this.#forwarding.signal;
    const { clock, engine, otherLeader } = this.#options;
    const abort = new AbortController();
    setMaxListeners(0, abort.signal);
    const check = (): void => {
      const isReplaced = engine() !== undefined || (otherLeader() ?? leader) !== leader;
      if (!isReplaced && !this.#isClosed) return void clock.after(DOCKER_REPLACED_CHECK_MS, check);
      if (this.#forwarding?.signal === abort.signal) this.#forwarding = undefined;
      abort.abort();
    };
    clock.after(DOCKER_REPLACED_CHECK_MS, check);
    this.#forwarding = { leader, signal: abort.signal };
    return abort.signal;
  }

  /** Serves a connection whose client is identified, until the term ends. */
  serve(socket: Socket, engine: Engine, authorize: Session["authorize"]): void {
    const sockets = this.#socketsOf(engine).add(socket);
    socket.once("close", () => sockets.delete(socket));
    this.#server.serve(socket, {
      engine: () => (engine.signal.aborted ? unavailable("the leader has changed") : engine),
      authorize,
    });
  }

  /** A term's connections close with it, so that their clients connect to the next leader. */
  #socketsOf(engine: Engine): Set<Socket> {
    return this.#socketsByTerm.getOrInsertComputed(engine, () => {
      const sockets = new Set<Socket>();
      engine.signal.addEventListener("abort", () => {
        // The requests that the term has rejected respond first.
        for (const socket of sockets) setImmediate(() => socket.destroy());
      });
      return sockets;
    });
  }

  #serveUnavailable(socket: Socket, reason: string): void {
    this.#server.serve(socket, { engine: () => unavailable(reason), authorize: () => unavailable(reason) });
  }
}

function unavailable(reason: string): never {
  throw new EngineError(503, `The Docker API is unavailable: ${reason}`);
}
