// Parses Mesos' credentials files: `principal secret` lines, or JSON. An optional third word, or the field "role",
// gives the principal's role. Only hashes of secrets are retained, and no error message contains a secret.
import { err, ok, type Result } from "../kernel/result.ts";
import { constantTimeEqual, type Digest } from "./digests.ts";
import {
  createPrincipal,
  isPrincipalRole,
  PRINCIPAL_ROLES,
  type Principal,
  type PrincipalRole,
} from "./principal.ts";

interface Credential {
  readonly role: PrincipalRole | null;
  readonly hash: string;
}

/** Keyed by principal. */
export type Credentials = ReadonlyMap<string, Credential>;

export const CREDENTIALS_MAX = 100_000;

interface RawCredential {
  readonly principal: string;
  readonly secret: string;
  readonly role: unknown;
}

/** @param lines trimmed, without comments */
export function parseCredentialLines(
  lines: readonly { readonly text: string; readonly number: number }[],
  digest: Digest,
): Result<Credentials, string> {
  const entries: RawCredential[] = [];
  for (const { text, number } of lines) {
    const [principal = "", secret, role = null, ...more] = text.split(/\s+/);
    if (secret === undefined || more.length > 0)
      return err(
        `line ${number}: expected a principal, its secret and an optional role; use JSON for values that contain spaces`,
      );
    entries.push({ principal, secret, role });
  }
  return buildCredentials(entries, digest);
}

/** Accepts `{"credentials": [{"principal": "web", "secret": "..."}]}`, or the bare list. */
export function parseCredentialsJson(json: unknown, digest: Digest): Result<Credentials, string> {
  const list = Array.isArray(json) ? json : fieldsOf(json).credentials;
  if (!Array.isArray(list)) return err('the list "credentials" is missing');
  const entries: RawCredential[] = [];
  for (const [i, item] of list.entries()) {
    const { principal, secret, role = null } = fieldsOf(item);
    if (typeof principal !== "string" || typeof secret !== "string")
      return err(`credential ${i + 1}: "principal" and "secret" must be strings`);
    entries.push({ principal, secret, role });
  }
  return buildCredentials(entries, digest);
}

function buildCredentials(entries: readonly RawCredential[], digest: Digest): Result<Credentials, string> {
  if (entries.length === 0) return err("it contains no credentials");
  if (entries.length > CREDENTIALS_MAX) return err(`it has more than ${CREDENTIALS_MAX} credentials`);
  const credentials = new Map<string, Credential>();
  for (const { principal, secret, role } of entries) {
    const error =
      validateCredential(principal, secret) ?? (credentials.has(principal) ? "it is listed twice" : null);
    if (error !== null) return err(`principal "${principal}": ${error}`);
    if (role !== null && !isPrincipalRole(role))
      return err(`principal "${principal}": the role must be one of ${PRINCIPAL_ROLES.join(", ")}`);
    credentials.set(principal, { role, hash: digest(secret) });
  }
  return ok(credentials);
}

function validateCredential(principal: string, secret: string): string | null {
  if (principal === "") return "its name is empty";
  if (principal.includes(":")) return "HTTP Basic authentication does not allow a colon in the name";
  return secret === "" ? "its secret is empty" : null;
}

/** Returns null if the principal is unknown or the secret is wrong. */
export function authenticateSecret(
  credentials: Credentials,
  principal: string,
  secret: string,
  digest: Digest,
): Principal | null {
  const hash = digest(secret);
  const credential = credentials.get(principal);
  if (credential === undefined || !constantTimeEqual(credential.hash, hash)) return null;
  return { ...createPrincipal(principal, credential.role), isBySecret: true };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>) : {};
}
