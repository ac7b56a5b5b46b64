// The proxy's connections to the cluster's Docker API.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Agent } from "node:https";
import { join } from "node:path";
import { type Duplex, Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { connect, createSecureContext, type SecureContext, type TLSSocket } from "node:tls";
import { TCP_KEEPALIVE_DELAY_MS } from "../../../../contract/limits.ts";
import { replaceFile } from "../../../../files/replace.ts";
import { EngineError } from "../../../../frameworks/docker/http/errors.ts";
import { rememberMasters } from "../../../../host/net/saved-masters.ts";
import { parseAddressOrThrow } from "../../../../host/net/tcp-network.ts";
import { https } from "../../../../http/client.ts";
import { setConnectTimeout } from "../../../../http/connect-timeout.ts";
import { asFreshSocket } from "../../../../http/connections/fresh-socket.ts";
import { hedgeConnections } from "../../../../http/hedged-connections.ts";
import { readBody } from "../../../../http/request-body.ts";
import { dial } from "../../../../http/tcp-proxy.ts";
import { type Address, DEFAULT_PORTS, parseAddress } from "../../../../kernel/address.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { besideMasters, refreshMasters } from "../../../client/follow-masters.ts";
import { configDirectory } from "../../../client/saved-logins.ts";
import {
  PROXY_CONNECT_TIMEOUT_MS,
  PROXY_IDLE_CONNECTION_MS,
  PROXY_RESPONSE_BYTES_MAX,
  PROXY_STALL_MS,
} from "./limits.ts";

/** In the directory with the certificates: `host:port`. */
export const SERVER_FILE = "server";
/** In the same directory: the masters with which the context was created. Earlier releases wrote none. */
export const MASTERS_FILE = "masters";

interface OwnRequest {
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: OutgoingHttpHeaders;
  readonly json?: unknown;
  readonly body?: AsyncIterable<Uint8Array>;
}

export class Upstream {
  readonly #directory: string;
  #server = "";
  /** The servers beside the masters. Each passes requests on to the leader. */
  #alternatives: readonly string[] = [];
  /** The server that completed the last handshake. */
  #responding = "";
  #secureContext: SecureContext | undefined;
  #pool: Agent | undefined;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /** @param directory has ca.pem, cert.pem, key.pem and SERVER_FILE */
  static async load(directory: string): Promise<Upstream> {
    const upstream = new Upstream(directory);
    await upstream.reload();
    return upstream;
  }

  get server(): string {
    return this.#server;
  }

  /** Requests in progress keep their connections, unless the server has changed. */
  async reload(): Promise<void> {
    const read = (name: string) => readFile(join(this.#directory, name), "utf8");
    const [ca, cert, key, server] = await Promise.all([
      read("ca.pem"),
      read("cert.pem"),
      read("key.pem"),
      read(SERVER_FILE),
    ]);
    const address = parseAddress(server.trim(), DEFAULT_PORTS.docker);
    if (!address.ok) throw new Error(`${join(this.#directory, SERVER_FILE)}: ${address.error}`);
    // The former machine may be down, and its requests would hang.
    if (this.#server !== server.trim()) this.#pool?.destroy();
    this.#server = server.trim();
    this.#responding = this.#server;
    this.#secureContext = createSecureContext({ ca, cert, key });
    this.#pool = new (https().Agent)({ keepAlive: true, timeout: PROXY_IDLE_CONNECTION_MS });
    this.#pool.createConnection = this.#createConnection;
  }

  /** Changes to the server of a current master, if its own is down and its machine runs no master any more. */
  async followMasters(): Promise<void> {
    const [server, file] = [this.#server, join(this.#directory, SERVER_FILE)];
    const seeds = await readFile(join(this.#directory, MASTERS_FILE), "utf8").catch(() => "");
    if (seeds === "") return;
    const known = rememberMasters(seeds.split(","), configDirectory());
    await refreshMasters(known, { ca: await readFile(join(this.#directory, "ca.pem"), "utf8") });
    const servers = besideMasters(known.members, server);
    this.#alternatives = servers;
    if (servers.length === 0 || servers.includes(server) || (await isListening(server))) return;
    for (const next of servers) {
      if (!(await isListening(next)) || this.#server !== server) continue;
      await replaceFile(file, next, { mode: 0o600 });
      return await this.reload();
    }
  }

  /** For a hijacked stream. */
  connect(): Promise<TLSSocket> {
    return this.#connect(true).catch((error: unknown) => Promise.reject(this.unreachable(error)));
  }

  /** Docker's clients begin with a ping. It gets a new connection, because a pooled one may lead to a silent machine. */
  open(method: string, path: string, headers: OutgoingHttpHeaders, timeout = 0): ClientRequest {
    const { host, port } = addressOf(this.#responding);
    const via = path.endsWith("/_ping")
      ? { createConnection: this.#createConnection }
      : { agent: this.#pool };
    const outgoing = https().request({ host, port, method, path, headers, timeout, ...via });
    return outgoing.once("socket", (socket) => socket.setTimeout(timeout));
  }

  readonly #createConnection = (
    _: unknown,
    done?: (error: Error | null, socket: Duplex) => void,
  ): undefined => {
    const fail = done as (error: Error) => void;
    this.#connect(false).then((socket) => done?.(null, asFreshSocket(socket)), fail);
  };

  async #connect(allowHalfOpen: boolean): Promise<TLSSocket> {
    const servers = [...new Set([this.#responding, this.#server, ...this.#alternatives])];
    const { server, socket } = await hedgeConnections(servers, async (server, track) => {
      const address = addressOf(server);
      const servername = /^[\d.]+$|:/.test(address.host) ? "" : address.host;
      const options = { ...address, servername, secureContext: this.#secureContext, allowHalfOpen };
      const socket = connect(options);
      track(socket.on("error", () => socket.destroy()));
      setConnectTimeout(socket, PROXY_CONNECT_TIMEOUT_MS);
      await once(socket.setNoDelay().setKeepAlive(true, TCP_KEEPALIVE_DELAY_MS), "secureConnect");
      return { server, socket };
    });
    this.#responding = server;
    return socket;
  }

  /** @throws EngineError unless the status is 2xx */
  async stream(
    method: string,
    path: string,
    { query, json, body, ...own }: OwnRequest = {},
  ): Promise<IncomingMessage> {
    const headers = { ...own.headers, ...(json !== undefined && { "Content-Type": "application/json" }) };
    const outgoing = this.open(
      method,
      query ? `${path}?${new URLSearchParams(query)}` : path,
      headers,
      PROXY_STALL_MS,
    );
    outgoing.once("timeout", () => outgoing.destroy(new Error("the request timed out")));
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      outgoing.once("response", resolve).on("error", (error) => reject(this.unreachable(error)));
      if (body === undefined) outgoing.end(json === undefined ? undefined : JSON.stringify(json));
      else pipeline(Readable.from(body).once("error", reject), outgoing).catch(() => undefined);
    });
    const { statusCode = 0 } = response;
    if (statusCode < 300) return response;
    const { message } = (await readJson<{ message?: string }>(response).catch(() => undefined)) ?? {};
    if (!outgoing.writableEnded) outgoing.destroy();
    throw new EngineError(statusCode, message ?? `HTTP ${statusCode}`);
  }

  async json<Response>(method: string, path: string, own?: OwnRequest): Promise<Response> {
    return await readJson<Response>(await this.stream(method, path, own));
  }

  unreachable(error: unknown): EngineError {
    return new EngineError(
      502,
      `the request to ${this.#server} failed: ${errorMessage(error)}. If that machine is down, run tepui docker context --server HOST`,
    );
  }
}

function isListening(server: string): Promise<boolean> {
  return dial(parseAddressOrThrow(server)).then(
    (socket) => Boolean(socket.destroy()),
    () => false,
  );
}

function addressOf(server: string): Address {
  const address = parseAddress(server, DEFAULT_PORTS.docker);
  if (!address.ok) throw new Error(address.error);
  return address.value;
}

/** An empty body is undefined. */
export async function readJson<Value>(response: IncomingMessage): Promise<Value> {
  const body = await readBody(response, PROXY_RESPONSE_BYTES_MAX);
  if (body.kind !== "whole") throw new EngineError(502, "the cluster's response is incomplete or too large");
  return (body.bytes.length === 0 ? undefined : JSON.parse(Buffer.from(body.bytes).toString())) as Value;
}
