// Mutual TLS with the framework's CA: for clients, and between a standby and the leader.
import { once } from "node:events";
import { isIP, type Socket } from "node:net";
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server,
  type TLSSocket,
} from "node:tls";
import type { KeyPair } from "../../../http/ca.ts";
import { splice, withoutHalfClose } from "../../../http/tcp-proxy.ts";
import { parseAddress } from "../../../kernel/address.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { readLine } from "../http/stream-reader.ts";
import type { Client } from "./access.ts";
import { type Authority, grantOf, isProcessCertificate, LEADER_SERVER_NAME } from "./authority.ts";
import { DOCKER_HANDSHAKE_TIMEOUT_MS, FORWARDED_CLIENT_BYTES_MAX } from "./limits.ts";

export interface TlsEndpointOptions {
  readonly authority: Authority;
  readonly certificate: KeyPair;
  readonly logger: Logger;
  onClient(socket: Socket, client: Client, isForwarded: boolean): void;
}

export class TlsEndpoint {
  readonly #options: TlsEndpointOptions;
  readonly #server: Server;
  readonly #context: SecureContext;

  constructor(options: TlsEndpointOptions) {
    this.#options = options;
    const files = { ...options.certificate, ca: options.authority.ca.cert, minVersion: "TLSv1.2" } as const;
    this.#context = createSecureContext(files);
    this.#server = createServer(
      { ...files, requestCert: true, rejectUnauthorized: true },
      (socket) => void this.#identify(socket).catch(() => socket.destroy()),
    );
    this.#server.on("tlsClientError", (error: Error, socket: TLSSocket) => {
      options.logger.debug("tls handshake failed", { from: socket.remoteAddress, reason: error.message });
      socket.destroy();
    });
  }

  /** Takes over a connection before its handshake. */
  accept(socket: Socket): void {
    this.#server.emit("connection", socket);
  }

  /**
   * Passes a client's connection to the leader. If this rejects, nothing was read from the client.
   * @param leader `host:port` of the leader's services API
   */
  async forward(socket: Socket, client: Client, leader: string, replaced: AbortSignal): Promise<void> {
    const upstream = await this.#connect(leader, replaced);
    if (socket.destroyed) return void upstream.destroy();
    // For the leader, a client on this machine has this machine's address.
    const address = isLocal(client.address) ? plainAddress(upstream.localAddress) : client.address;
    upstream.write(`${JSON.stringify({ ...client, address } satisfies Client)}\n`);
    splice(socket, withoutHalfClose(upstream));
  }

  async #connect(leader: string, replaced: AbortSignal): Promise<TLSSocket> {
    const address = parseAddress(leader, null);
    if (!address.ok) throw new Error("its address is invalid");
    const options = { servername: LEADER_SERVER_NAME, secureContext: this.#context, allowHalfOpen: true };
    const upstream = connect({ ...address.value, ...options });
    upstream
      .on("error", () => upstream.destroy())
      .setNoDelay()
      .setKeepAlive(true, DOCKER_HANDSHAKE_TIMEOUT_MS);
    const abandon = (): void => void upstream.destroy(new Error("it was replaced"));
    replaced.addEventListener("abort", abandon);
    upstream.once("close", () => replaced.removeEventListener("abort", abandon));
    try {
      await once(upstream, "secureConnect", { signal: AbortSignal.timeout(DOCKER_HANDSHAKE_TIMEOUT_MS) });
      return upstream;
    } catch (error) {
      upstream.destroy();
      throw error;
    }
  }

  async #identify(socket: TLSSocket): Promise<void> {
    const { authority, onClient } = this.#options;
    socket.on("error", () => socket.destroy());
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) throw new Error("no client certificate");
    const grant = grantOf(authority, certificate);
    if (grant !== undefined)
      return onClient(socket, { grant, address: plainAddress(socket.remoteAddress) }, false);
    if (!isProcessCertificate(certificate)) throw new Error("the certificate identifies nobody");
    onClient(socket, JSON.parse((await readLine(socket, FORWARDED_CLIENT_BYTES_MAX)) ?? "") as Client, true);
  }
}

function plainAddress(address = ""): string {
  return address.replace(/^::ffff:/, "");
}

function isLocal(address: string | null): boolean {
  return address === null || address === "::1" || (isIP(address) === 4 && address.startsWith("127."));
}
