// Validates the log collector that an admin gives, and decrypts it for agents. No error quotes a value, which could be secret.
import { X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import type { CollectorUpdate, LogCollector } from "../../contract/task-logs.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { ClusterState } from "../../state/model.ts";
import type { SecretBox } from "../store/secrets.ts";
import { COLLECTOR_BYTES_MAX } from "./limits.ts";

/** It has no slash, so it is the location of no other secret. */
export const COLLECTOR_SECRET_LOCATION = "log collector";

const SYSLOG_PORTS: Readonly<Record<string, string>> = { "syslog+tcp:": "514", "syslog+tls:": "6514" };

export function parseCollector(fields: LogCollector): Result<LogCollector, string> {
  const { url: text, headers = {}, ca, cert, key } = fields;
  const url = URL.parse(text);
  const syslogPort = SYSLOG_PORTS[url?.protocol ?? ""];
  if (!url?.hostname || (syslogPort === undefined && !/^https?:$/.test(url.protocol)))
    return err(
      "The URL must start with https:// or http:// for OTLP, or with syslog+tls:// or syslog+tcp://",
    );
  if (Buffer.byteLength(JSON.stringify(fields)) > COLLECTOR_BYTES_MAX)
    return err(`The URL, headers and certificates may have ${COLLECTOR_BYTES_MAX} bytes together`);
  if (!Object.entries(headers).every(isHeader))
    return err("Each header needs a name without spaces, and a value of printable ASCII characters");
  const httpParts = [url.username, url.password, url.pathname.slice(1), url.search, ...Object.keys(headers)];
  if (syslogPort !== undefined && httpParts.some(Boolean))
    return err("Syslog takes no path, password or headers. Authenticate with a client certificate");
  if ((ca ?? cert ?? key) !== undefined && !/^https|tls/.test(url.protocol))
    return err("Certificates need a URL that starts with https:// or syslog+tls://");
  if (syslogPort !== undefined) url.port ||= syslogPort;
  else if (!url.pathname.endsWith("/logs"))
    url.pathname = url.pathname.replace(/(\/v1\/logs)?\/*$/, "/v1/logs");
  const collector = { ...fields, url: url.href };
  return hasValidCertificates(collector)
    ? ok(collector)
    : err("Certificates must be PEM, and a client certificate needs its key, without a passphrase");
}

function isHeader([name, value]: readonly [string, string]): boolean {
  return /^[\w.-]+$/.test(name) && /^[ -~]*$/.test(value);
}

function hasValidCertificates({ ca, cert, key }: LogCollector): boolean {
  try {
    for (const pem of [ca, cert]) if (pem !== undefined) new X509Certificate(pem);
    createSecureContext({ cert, key });
    return cert === undefined ? key === undefined : Boolean(key);
  } catch {
    return false;
  }
}

export function openCollector({ logForwarding }: ClusterState, box: SecretBox | null): CollectorUpdate {
  if (logForwarding === undefined) return null;
  const json = box?.open(logForwarding.sealed, COLLECTOR_SECRET_LOCATION) ?? null;
  return json === null ? "unchanged" : JSON.parse(json);
}

/** @param reported the field of an agent's pong */
export function forwardingProblem({ logForwarding }: ClusterState, reported: unknown): unknown {
  return logForwarding !== undefined && reported === undefined
    ? "does not forward logs: it needs an upgrade, or the leader lacks the store key"
    : reported;
}
