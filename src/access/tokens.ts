// API tokens of the form `tepui_<id>_<secret>`. The prefix lets secret scanners find leaked tokens. The issuer stores
// only the hash of the secret.
import type { Random } from "../kernel/ports.ts";
import { constantTimeEqual, type Digest } from "./digests.ts";
import { type MemberClaims, type Principal, parsePrincipal } from "./principal.ts";

const TOKEN_PATTERN = /^tepui_([0-9a-f]{8})_([0-9a-f]{64})$/;

export function isToken(text: string): boolean {
  return TOKEN_PATTERN.test(text);
}

/** The stored record of a token. */
export interface TokenRecord {
  readonly principal: string;
  readonly role: string | null;
  readonly hash: string;
  /** The only agent that accepts the token, or `*` for all agents. Absent for tokens that masters accept. */
  readonly onlyAt?: string;
  readonly claims?: MemberClaims;
}

export interface NewToken {
  readonly id: string;
  readonly hash: string;
  /** The full token. Only its holder gets it. */
  readonly text: string;
}

/** @param random must be cryptographically secure */
export function generateToken(random: Random, digest: Digest): NewToken {
  const hexWord = (): string => random.uint32().toString(16).padStart(8, "0");
  const id = hexWord();
  const secret = Array.from({ length: 8 }, hexWord).join("");
  return { id, hash: digest(secret), text: `tepui_${id}_${secret}` };
}

/** Returns null if the token is malformed or unknown. */
export function authenticateToken(
  text: string,
  findToken: (id: string) => TokenRecord | null,
  digest: Digest,
): Principal | null {
  const [, id = "", secret = ""] = TOKEN_PATTERN.exec(text) ?? [];
  const record = id === "" ? null : findToken(id);
  if (record === null || !constantTimeEqual(record.hash, digest(secret))) return null;
  const principal = parsePrincipal(record.principal, record.role);
  if (principal === null) return null;
  return {
    ...principal,
    ...record.claims,
    tokenId: id,
    ...(record.onlyAt === undefined ? {} : { onlyAt: record.onlyAt }),
  };
}
