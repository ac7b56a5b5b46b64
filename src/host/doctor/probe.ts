// Probes the API of a master or an agent without credentials, and explains connection errors.
import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { requestCluster, type Trust } from "../../http/client.ts";
import { parseAddressOrThrow } from "../net/tcp-network.ts";
import { REISSUE, RENEW } from "./certificates.ts";
import type { ClockOffset } from "./clock.ts";
import { type Finding, finding, listNames, type Remedy, type Status } from "./finding.ts";
import { CONNECT_TIMEOUT_MS, REQUEST_TIMEOUT_MS } from "./limits.ts";

export type ApiProbe =
  | { readonly kind: "up"; readonly offset: ClockOffset | null; readonly certificate: X509Certificate | null }
  /** `error` is a code such as ECONNREFUSED. */
  | { readonly kind: "unreachable"; readonly error: string }
  | { readonly kind: "tls-error"; readonly error: string; readonly message: string };

const TLS_ERROR = /CERT|SSL|TLS|EPROTO|UNABLE_TO/;

const CONNECTION_ERRORS: Readonly<Record<string, string>> = {
  ETIMEDOUT: "timed out",
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network unreachable",
  ENOTFOUND: "the name does not resolve",
  EAI_AGAIN: "the name does not resolve",
};

export function probeApi(address: string, trust: Trust | null): Promise<ApiProbe> {
  return new Promise((resolve) => {
    const options = { agent: false, timeout: CONNECT_TIMEOUT_MS };
    const sentMs = Date.now();
    const request = requestCluster(`http://${address}/health`, options, undefined, trust);
    // Takes effect when the connection is open.
    request.setTimeout(REQUEST_TIMEOUT_MS);
    request.once("response", ({ headers, socket }) => {
      // The Date header is rounded down to a second.
      const dateMs = Date.parse(headers.date ?? "");
      const offset = Number.isNaN(dateMs)
        ? null
        : { minMs: dateMs - Date.now(), maxMs: dateMs + 1_000 - sentMs };
      const certificate = trust === null ? null : ((socket as TLSSocket).getPeerX509Certificate() ?? null);
      resolve({ kind: "up", offset, certificate });
      request.destroy();
    });
    request.once("timeout", () => {
      resolve({ kind: "unreachable", error: "ETIMEDOUT" });
      request.destroy();
    });
    request.on("error", ({ code, message }: NodeJS.ErrnoException) => {
      const error = code ?? message;
      resolve(TLS_ERROR.test(error) ? { kind: "tls-error", error, message } : { kind: "unreachable", error });
    });
    request.end();
  });
}

export function tlsFinding(target: string, { error, message }: ApiProbe & { kind: "tls-error" }): Finding {
  const remedies: Readonly<Record<string, Remedy>> = {
    CERT_HAS_EXPIRED: RENEW,
    ERR_TLS_CERT_ALTNAME_INVALID: REISSUE,
    CERT_NOT_YET_VALID: { fix: "Correct the clock of this machine." },
  };
  const remedy = remedies[error] ?? {
    fix: "Check that both sides use TLS and the same CA (tls-ca, TEPUI_CA).",
  };
  return finding("certificates", "failure", `TLS to ${target} failed: ${message.trim()}`, remedy);
}

export interface FailedConnection {
  readonly sources: readonly string[];
  /** For messages, such as "the Raft port of master m2". */
  readonly target: string;
  readonly address: string;
  readonly error: string;
}

export function unreachableFinding(
  { sources, target, address, error }: FailedConnection,
  status: Status,
): Finding {
  const { host, port } = parseAddressOrThrow(address);
  const message = `${listNames(sources)} cannot connect to ${target} at ${address}: ${CONNECTION_ERRORS[error] ?? error}`;
  const firewall = `TCP port ${port} is open in firewalls and security groups`;
  const fix = ["ENOTFOUND", "EAI_AGAIN"].includes(error)
    ? `Add ${host} to DNS or /etc/hosts, or use an IP address.`
    : error === "ECONNREFUSED"
      ? `Check that the process is running, that "listen" covers ${host}, and that ${firewall}. Run sudo tepui doctor on ${host}.`
      : `Check that ${host} is up and that ${firewall}. Run sudo tepui doctor on ${host} to get the firewall command.`;
  return finding("reachability", status, message, { fix });
}
