// The agent's connection to a master: opens an HTTP connection, upgrades it, and then carries frames. The server side
// is src/api/agents/upgrade.ts.

import { request as requestSecurely } from "node:https";
import { SocketConnection } from "../../api/agents/socket-connection.ts";
import { AGENT_CONNECTION_PATH, AGENT_CONNECTION_UPGRADE } from "../../contract/agent-protocol.ts";
import { setConnectTimeout } from "../../http/connect-timeout.ts";
import { request } from "../../http/node-http.ts";
import { DEFAULT_PORTS, parseAddress } from "../../kernel/address.ts";
import type { Connection, ConnectionHandler, Network } from "../../kernel/ports.ts";
import { explainExpiredServer, RENEW_ADVICE } from "../../kernel/text/renewal-advice.ts";
import type { LiveTlsFiles } from "../tls/live-files.ts";
import { rejectRevokedServers } from "../tls/revoked-servers.ts";

/** The timeout of the TCP handshake, which detects a host that is down. */
const CONNECT_TIMEOUT_MS = 5_000;
/** The timeout of the upgrade request. The agent's registration timeout is usually shorter. */
const UPGRADE_TIMEOUT_MS = 60_000;
/** The limit on bytes queued before the connection is open. Exceeding it closes the connection. */
const UNOPENED_BYTES_MAX = 64 * 1024 * 1024;

export interface UpgradeDialerOptions {
  /** The agent's Authorization header. */
  readonly authorization?: () => string | undefined;
  /** Null for plain HTTP. */
  readonly tls?: Pick<LiveTlsFiles, "current"> | null;
  /**
   * Nothing is sent to a master whose certificate is revoked.
   * @param id the certificate id
   */
  readonly isRevoked?: (id: string) => boolean;
}

/** Dials `host:port` of a master's API. */
export function createUpgradeDialer(options: UpgradeDialerOptions = {}): Pick<Network, "dial"> {
  return { dial: (address, handler) => new DialedConnection(address, handler, options) };
}

function describeFailedUpgrade(status: number | undefined): string {
  if (status === 401)
    return `the master could not authenticate this agent, or its certificate is revoked: use --credential or --join. The certificate may also have expired. ${RENEW_ADVICE}`;
  if (status === 403) return "this agent's principal may not register agents (register_agents)";
  return `the master responded with ${status} instead of upgrading`;
}

class DialedConnection implements Connection {
  private readonly handler: ConnectionHandler;
  private readonly abort: () => void;
  private opened: SocketConnection | null = null;
  private closed = false;
  private queued: Uint8Array[] = [];
  private queuedBytes = 0;

  constructor(address: string, handler: ConnectionHandler, options: UpgradeDialerOptions) {
    this.handler = handler;
    const target = parseAddress(address, DEFAULT_PORTS.api);
    if (!target.ok) {
      this.abort = () => undefined;
      queueMicrotask(() => this.fail(target.error));
      return;
    }
    const files = options.tls?.current();
    const authorization = options.authorization?.();
    const upgrade = (files === undefined ? request : requestSecurely)({
      ...files,
      checkServerIdentity: rejectRevokedServers(options.isRevoked ?? (() => false)),
      ...target.value,
      path: AGENT_CONNECTION_PATH,
      headers: {
        Connection: "Upgrade",
        Upgrade: AGENT_CONNECTION_UPGRADE,
        ...(authorization === undefined ? {} : { Authorization: authorization }),
      },
      agent: false,
      timeout: UPGRADE_TIMEOUT_MS,
    });
    this.abort = () => upgrade.destroy();
    upgrade.on("socket", (socket) => setConnectTimeout(socket, CONNECT_TIMEOUT_MS));
    upgrade.on("upgrade", (_response, socket, head) => {
      socket.setTimeout(0);
      socket.setNoDelay(true);
      this.open(new SocketConnection(socket), head);
    });
    upgrade.on("response", (response) => {
      response.resume();
      this.fail(describeFailedUpgrade(response.statusCode));
    });
    upgrade.on("timeout", () => this.fail("request timed out"));
    upgrade.on("error", explainExpiredServer);
    upgrade.on("error", (error) => this.fail(error.message));
    upgrade.end();
  }

  send(frame: Uint8Array): void {
    if (this.closed) return;
    if (this.opened !== null) {
      this.opened.send(frame);
      return;
    }
    this.queued.push(frame);
    this.queuedBytes += frame.byteLength;
    if (this.queuedBytes > UNOPENED_BYTES_MAX)
      this.fail("too much data was queued before the connection opened");
  }

  bufferedBytes(): number {
    return this.opened === null ? this.queuedBytes : this.opened.bufferedBytes();
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    if (this.opened === null) this.abort();
    else this.opened.close();
  }

  private open(connection: SocketConnection, head: Uint8Array): void {
    if (this.closed) {
      connection.destroy();
      return;
    }
    this.opened = connection;
    for (const frame of this.queued) connection.send(frame);
    this.queued = [];
    this.queuedBytes = 0;
    connection.attach(this.handler, head);
  }

  private fail(reason: string): void {
    if (this.closed || this.opened !== null) return;
    this.closed = true;
    this.queued = [];
    this.abort();
    this.handler.onClose(reason);
  }
}
