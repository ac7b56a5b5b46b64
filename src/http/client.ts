// The HTTP client for masters and agents. Uses HTTPS if the cluster's CA is configured, otherwise plain HTTP.
import { readFileSync } from "node:fs";
import type { ClientRequest, IncomingMessage, RequestOptions } from "node:http";
import type * as Https from "node:https";
import { createRequire } from "node:module";
import type { ConnectionOptions } from "node:tls";
import { errorMessage } from "../kernel/errors.ts";
import { request } from "./node-http.ts";

/** Certificates and keys are PEM. */
export interface Trust {
  /** The cluster's CA. Defaults to Node's trusted CAs. */
  readonly ca?: string | Buffer;
  /** The client certificate. */
  readonly cert?: string | Buffer;
  readonly key?: string | Buffer;
  /** Runs in addition to chain verification. Defaults to Node's hostname check. */
  readonly checkServerIdentity?: NonNullable<ConnectionOptions["checkServerIdentity"]>;
}

/** Loads node:https lazily, because it accounts for a third of a command's startup time. */
export function https(): typeof Https {
  return createRequire(import.meta.url)("node:https") as typeof Https;
}

/**
 * Reads `TEPUI_CA`, `TEPUI_CERT` and `TEPUI_KEY`, each either PEM text or a file path.
 * @throws Error if a file cannot be read
 */
export function trustFromEnvironment(environment: NodeJS.ProcessEnv = process.env): Trust | null {
  const { TEPUI_CA = "", TEPUI_CERT = "", TEPUI_KEY = "" } = environment;
  if (TEPUI_CA.trim() === "") return null;
  return {
    ca: readPem("TEPUI_CA", TEPUI_CA),
    ...(TEPUI_CERT === "" ? {} : { cert: readPem("TEPUI_CERT", TEPUI_CERT) }),
    ...(TEPUI_KEY === "" ? {} : { key: readPem("TEPUI_KEY", TEPUI_KEY) }),
  };
}

function readPem(name: string, value: string): string {
  if (value.includes("-----BEGIN ")) return value;
  try {
    return readFileSync(value.trim(), "utf8");
  } catch (error) {
    throw new Error(`${name}: ${errorMessage(error)}`);
  }
}

/** @param url always starts with `http:`, even if HTTPS is used */
export function requestCluster(
  url: string | URL,
  options: RequestOptions,
  onResponse?: (response: IncomingMessage) => void,
  trust: Trust | null = trustFromEnvironment(),
): ClientRequest {
  if (trust === null) return request(url, options, onResponse);
  const secure = new URL(url);
  secure.protocol = "https:";
  return https().request(secure, { ...trust, ...options }, onResponse);
}
