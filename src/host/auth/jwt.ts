// Signs and verifies JSON Web Tokens with jose, using a shared secret or the issuer's public key.

import { createPublicKey, hash, type KeyObject, randomBytes } from "node:crypto";
import type { Claims } from "../../access/claims.ts";
import { createExpiryGuard } from "../../access/expiry-guard.ts";
import type { Principal } from "../../access/principal.ts";
import type { Clock } from "../../kernel/ports.ts";
import { nodeClock } from "../node/clock.ts";
import { withPrincipalCache } from "./principal-cache.ts";

const SYMMETRIC_ALGORITHMS = ["HS256", "HS384", "HS512"];
export const ASYMMETRIC_ALGORITHMS = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
];
/** The allowed clock skew. Seconds. */
export const CLOCK_TOLERANCE_SECONDS = 60;

export type JwtKey =
  | { readonly kind: "secret"; readonly bytes: Uint8Array }
  | { readonly kind: "public"; readonly key: KeyObject };

/** JWKs, SSH keys and other PEM types. If such a public key were treated as a secret, anyone could sign tokens. */
const UNSUPPORTED_KEY = /^\s*\{[\s\S]*"(?:kty|keys)"|^\s*(?:ssh|ecdsa|sk)-\S+ |---- ?BEGIN /;

/**
 * Parses a key file: a PEM public key, or otherwise a secret, without its trailing newline.
 * @throws Error if it is neither
 */
export function parseJwtKey(text: string): JwtKey {
  if (/-----BEGIN (?:RSA )?(?:PUBLIC KEY|CERTIFICATE)-----/.test(text)) {
    return { kind: "public", key: createPublicKey(text) };
  }
  if (UNSUPPORTED_KEY.test(text)) throw new Error("the key must be a shared secret or a PEM public key");
  const secret = text.replace(/\r?\n$/, "");
  if (secret === "") throw new Error("the file is empty");
  return { kind: "secret", bytes: Buffer.from(secret) };
}

export function newJwtKey(): JwtKey {
  return { kind: "secret", bytes: randomBytes(32) };
}

/**
 * Returns the claims, or null if the token is malformed, has an invalid signature, or is outside its validity period.
 */
export async function verifyJwt(token: string, key: JwtKey): Promise<Claims | null> {
  const { jwtVerify } = await import("jose");
  const algorithms = key.kind === "secret" ? SYMMETRIC_ALGORITHMS : ASYMMETRIC_ALGORITHMS;
  try {
    const checks = { algorithms, clockTolerance: CLOCK_TOLERANCE_SECONDS };
    const { payload } = await jwtVerify(token, key.kind === "secret" ? key.bytes : key.key, checks);
    return payload;
  } catch {
    return null;
  }
}

/** Caches the verified principals, and rejects a token after its expiry even if the wall clock was set back. */
export function withJwtCache(
  verify: (token: string) => Promise<Principal | null>,
  clock: Clock = nodeClock,
): (token: string) => Promise<Principal | null> {
  const hasExpired = createExpiryGuard(clock);
  return withPrincipalCache(async (token) => {
    const principal = await verify(token);
    if (principal === null) return null;
    const { exp } = (await import("jose")).decodeJwt(token);
    // The signature has several encodings, so the signed part identifies the token.
    const id = hash("sha256", token.slice(0, token.lastIndexOf(".")));
    return exp !== undefined && hasExpired(id, (exp + CLOCK_TOLERANCE_SECONDS) * 1_000) ? null : principal;
  });
}

/** @throws Error if the key is a public key */
export async function signJwt(claims: Claims, key: JwtKey): Promise<string> {
  if (key.kind === "public") throw new Error("cannot sign a token with a public key");
  const { SignJWT } = await import("jose");
  return new SignJWT({ ...claims }).setProtectedHeader({ alg: "HS256", typ: "JWT" }).sign(key.bytes);
}
