// Parses Mesos' credentials files: `principal secret` lines, or JSON. An optional third word, or the field "role",
// gives the principal's role. Only hashes of secrets are retained, and no error message contains a secret.
import { err, ok, type Result } from "../kernel/result.ts";
import { CALLER_ROLES, type Caller, type CallerRole, callerCalled, isCallerRole } from "./callers.ts";
import { type Digest, isSame } from "./digests.ts";

interface Credential {
  readonly role: CallerRole | null;
  readonly hash: string;
}

/** Keyed by principal. */
export type Credentials = ReadonlyMap<string, Credential>;

export const CREDENTIALS_MAX = 100_000;

interface Written {
  readonly principal: string;
  readonly secret: string;
  readonly role: unknown;
}

/** @param lines trimmed, without comments */
export function credentialsOfLines(
  lines: readonly { readonly text: string; readonly number: number }[],
  digest: Digest,
): Result<Credentials, string> {
  const all: Written[] = [];
  for (const { text, number } of lines) {
    const [principal = "", secret, role = null, ...more] = text.split(/\s+/);
    if (secret === undefined || more.length > 0)
      return err(
        `line ${number}: expected a principal, its secret and an optional role; use JSON for values that contain spaces`,
      );
    all.push({ principal, secret, role });
  }
  return credentialsOf(all, digest);
}

/** Accepts `{"credentials": [{"principal": "web", "secret": "..."}]}`, or the bare list. */
export function credentialsOfJson(json: unknown, digest: Digest): Result<Credentials, string> {
  const list = Array.isArray(json) ? json : fieldsOf(json).credentials;
  if (!Array.isArray(list)) return err('the list "credentials" is missing');
  const all: Written[] = [];
  for (const [i, item] of list.entries()) {
    const { principal, secret, role = null } = fieldsOf(item);
    if (typeof principal !== "string" || typeof secret !== "string")
      return err(`credential ${i + 1}: "principal" and "secret" must be strings`);
    all.push({ principal, secret, role });
  }
  return credentialsOf(all, digest);
}

function credentialsOf(all: readonly Written[], digest: Digest): Result<Credentials, string> {
  if (all.length === 0) return err("it contains no credentials");
  if (all.length > CREDENTIALS_MAX) return err(`it has more than ${CREDENTIALS_MAX} credentials`);
  const credentials = new Map<string, Credential>();
  for (const { principal, secret, role } of all) {
    const fault = faultOf(principal, secret) ?? (credentials.has(principal) ? "it is listed twice" : null);
    if (fault !== null) return err(`principal "${principal}": ${fault}`);
    if (role !== null && !isCallerRole(role))
      return err(`principal "${principal}": the role must be one of ${CALLER_ROLES.join(", ")}`);
    credentials.set(principal, { role, hash: digest(secret) });
  }
  return ok(credentials);
}

function faultOf(principal: string, secret: string): string | null {
  if (principal === "") return "its name is empty";
  if (principal.includes(":")) return "HTTP Basic authentication does not allow a colon in the name";
  return secret === "" ? "its secret is empty" : null;
}

/** Returns null if the principal is unknown or the secret is wrong. */
export function callerBySecret(
  credentials: Credentials,
  principal: string,
  secret: string,
  digest: Digest,
): Caller | null {
  const hash = digest(secret);
  const known = credentials.get(principal);
  if (known === undefined || !isSame(known.hash, hash)) return null;
  return { ...callerCalled(principal, known.role), isBySecret: true };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>) : {};
}
