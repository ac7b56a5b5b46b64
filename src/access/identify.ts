// From what a caller shows to who it is.
import { type Caller, callerWith } from "./callers.ts";
import { type Credentials, callerBySecret } from "./credentials.ts";
import type { Digest } from "./digests.ts";
import { callerByToken, isToken, type KnownToken } from "./tokens.ts";

/** What others can be asked about, too. */
export type SentProof =
  | { readonly kind: "basic"; readonly principal: string; readonly secret: string }
  | { readonly kind: "bearer"; readonly token: string };

/** The cluster's authority has signed it. */
export interface CertificateProof {
  readonly kind: "certificate";
  readonly id: string;
  readonly name: string;
  readonly role: string;
  /** Wall time, ms. */
  readonly expiresAt: number;
}

export type Proof = SentProof | CertificateProof;

/** By what callers are known. What can change while the process runs is asked for anew each time. */
export interface Register {
  readonly digest: Digest;
  credentials(): Credentials;
  tokenCalled(id: string): KnownToken | null;
  /** False if it was revoked. */
  certificateHolds(certificate: CertificateProof): boolean;
  /** The holder of a JSON Web Token whose signature and times are right; null for any other text. */
  holderOf(token: string): Promise<Caller | null>;
  /** Others who may know a caller that is not known here; nobody if left out. */
  askOthers?(proof: SentProof): Promise<Caller | null>;
}

/** Null if it proves nothing. No promise where none is needed: calls come by the ten thousand a second. */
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
