// The authenticator: resolves a presented credential to a principal.
import { type Caller, callerWith } from "./callers.ts";
import { type Credentials, callerBySecret } from "./credentials.ts";
import type { Digest } from "./digests.ts";
import { callerByToken, isToken, type KnownToken } from "./tokens.ts";

/** A credential from the Authorization header. Unlike a certificate, it can be forwarded for verification. */
export type SentProof =
  | { readonly kind: "basic"; readonly principal: string; readonly secret: string }
  | { readonly kind: "bearer"; readonly token: string };

/** A client certificate signed by the cluster's CA. */
export interface CertificateProof {
  readonly kind: "certificate";
  readonly id: string;
  readonly name: string;
  readonly role: string;
  /** Wall-clock time in milliseconds. */
  readonly expiresAt: number;
}

export type Proof = SentProof | CertificateProof;

/**
 * The sources that credentials are checked against. They are functions because their contents can change at run time.
 */
export interface Register {
  readonly digest: Digest;
  credentials(): Credentials;
  tokenCalled(id: string): KnownToken | null;
  /** Returns false if the certificate was revoked. */
  certificateHolds(certificate: CertificateProof): boolean;
  /** Returns the principal of a JSON Web Token with a valid signature and lifetime, or null for any other text. */
  holderOf(token: string): Promise<Caller | null>;
  /** An optional fallback for credentials that are not known locally. */
  askOthers?(proof: SentProof): Promise<Caller | null>;
}

/**
 * Returns null if the credential is invalid. Stays synchronous where possible, because it runs tens of thousands of
 * times per second.
 */
export function identify(register: Register, proof: Proof): Caller | null | Promise<Caller | null> {
  if (proof.kind === "certificate")
    return register.certificateHolds(proof) ? callerWith(proof.name, proof.role) : null;
  const found = identifyHere(register, proof);
  if (register.askOthers === undefined) return found;
  return Promise.resolve(found).then((caller) => caller ?? register.askOthers?.(proof) ?? null);
}

function identifyHere(register: Register, proof: SentProof): Caller | null | Promise<Caller | null> {
  const { digest } = register;
  if (proof.kind === "basic") {
    const caller = callerBySecret(register.credentials(), proof.principal, proof.secret, digest);
    // A browser's sign-in dialog sends only Basic: a token is accepted as the password, with any user name.
    if (caller !== null || !isToken(proof.secret.trim())) return caller;
  }
  const token = proof.kind === "basic" ? proof.secret.trim() : proof.token;
  return token.startsWith("tepui_")
    ? callerByToken(token, (id) => register.tokenCalled(id), digest)
    : register.holderOf(token);
}
