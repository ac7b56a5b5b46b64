// API tokens of the form `tepui_<id>_<secret>`. The prefix lets secret scanners find leaked tokens. The issuer stores
// only the hash of the secret.
import type { Random } from "../kernel/ports.ts";
import { type Caller, callerWith } from "./callers.ts";
import { type Digest, isSame } from "./digests.ts";

const FORM = /^tepui_([0-9a-f]{8})_([0-9a-f]{64})$/;

export function isToken(text: string): boolean {
  return FORM.test(text);
}

/** The stored record of a token. */
export interface KnownToken {
  readonly principal: string;
  readonly role: string | null;
  readonly hash: string;
  /** The only agent that accepts the token, or `*` for all agents. Absent for tokens that masters accept. */
  readonly onlyAt?: string;
}

export interface NewToken {
  readonly id: string;
  readonly hash: string;
  /** The full token. Only its holder gets it. */
  readonly text: string;
}

/** @param random must be cryptographically secure */
export function newToken(random: Random, digest: Digest): NewToken {
  const word = (): string => random.uint32().toString(16).padStart(8, "0");
  const id = word();
  const secret = Array.from({ length: 8 }, word).join("");
  return { id, hash: digest(secret), text: `tepui_${id}_${secret}` };
}

/** Returns null if the token is malformed or unknown. */
export function callerByToken(
  text: string,
  tokenCalled: (id: string) => KnownToken | null,
  digest: Digest,
): Caller | null {
  const [, id = "", secret = ""] = FORM.exec(text) ?? [];
  const known = id === "" ? null : tokenCalled(id);
  if (known === null || !isSame(known.hash, digest(secret))) return null;
  const caller = callerWith(known.principal, known.role);
  if (caller === null) return null;
  return { ...caller, tokenId: id, ...(known.onlyAt === undefined ? {} : { onlyAt: known.onlyAt }) };
}
