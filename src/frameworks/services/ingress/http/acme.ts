// What the HTTP ingress needs from an ACME server, and the account's key. ../acme implements it.

import { createHash, createPublicKey, generateKeyPairSync } from "node:crypto";
import type { Result } from "../../../../kernel/result.ts";
import type { FailureCause } from "../acme/failure-cause.ts";
import type { Certificate } from "./certificate.ts";

export const LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";

export interface AcmeServer {
  /** A URL. There is no default here, so that only the admin's command selects a public server. */
  readonly directory: string;
  /** PEM, trusted in addition to the system's CAs. */
  readonly ca: string | undefined;
}

export interface Account extends AcmeServer {
  readonly email: string;
  /** PEM. */
  readonly key: string;
}

export interface AcmeFailure {
  readonly cause: FailureCause;
  /** It quotes the server's reason, if there is one. */
  readonly message: string;
  /** From the server's Retry-After. */
  readonly retryAfterMs?: number;
}

export interface RenewalInfo {
  /** The wall times between which the server wants the renewal. Undefined if the server does not offer them. */
  readonly window: { readonly start: number; readonly end: number } | undefined;
  /** When to ask again; 0 if the server does not say. */
  readonly retryAfterMs: number;
}

type Response<Value> = Promise<Result<Value, AcmeFailure>>;

export interface Issuer {
  /** Creates the account unless it exists. */
  register(account: Account): Response<unknown>;
  /** Moves the account to another key. It also succeeds if there is no usable account to move. */
  changeKey(account: Account, nextKey: string): Response<void>;
  /** Resolves to the chain and its new private key, as PEM. */
  order(account: Account, host: string, replaces: Certificate | undefined): Response<string>;
  renewalInfo(server: AcmeServer, certificate: Certificate): Response<RenewalInfo>;
  /** Reports the certificate's key as compromised. */
  revoke(server: AcmeServer, certificate: Certificate): Response<void>;
}

export function createKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return String(privateKey.export({ type: "pkcs8", format: "pem" }));
}

/** The members are in the order that a thumbprint needs. */
export function publicJwkOf(key: string): object {
  const { crv, kty, x, y } = createPublicKey(key).export({ format: "jwk" });
  return { crv, kty, x, y };
}

/** RFC 7638. */
export function thumbprintOf(accountKey: string): string {
  return digestOf(publicJwkOf(accountKey));
}

/** Identifies a value without revealing it. */
export function digestOf(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("base64url");
}
