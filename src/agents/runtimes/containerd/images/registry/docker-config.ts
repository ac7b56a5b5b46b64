// Reads registry credentials from Docker's config.json, as written by `docker login`, or from a credential helper that
// it names.
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { isNonEmptyString } from "../../../../../kernel/is-object.ts";
import { attempt, ProgramTimeout } from "../../../../programs/run.ts";
import { CREDENTIAL_HELPER_MS } from "../../../limits.ts";

export type Credentials =
  | { readonly kind: "password"; readonly user: string; readonly password: string }
  /** A refresh token, which is exchanged for bearer tokens. */
  | { readonly kind: "identity"; readonly token: string }
  /** A token that is sent as is. */
  | { readonly kind: "bearer"; readonly token: string };

type Json = Readonly<Record<string, unknown>>;

/** Docker Hub's login and API host names. */
const DOCKER_HUB = new Set(["docker.io", "index.docker.io", "registry-1.docker.io"]);
const DOCKER_HUB_KEY = "https://index.docker.io/v1/";

/**
 * Returns null if the host has no credentials. Rejects with an Error that names the file.
 * @param setting the file's path or contents; null for Docker's default path, which need not exist
 */
export async function credentialsFor(host: string, setting: string | null): Promise<Credentials | null> {
  const config = await readConfig(setting);
  const helpers = objectOf(config.credHelpers);
  const named = Object.keys(helpers).find((key) => matchesHost(key, host));
  const helper = named === undefined ? config.credsStore : helpers[named];
  if (typeof helper === "string" && helper !== "") {
    const credentials = await runCredentialHelper(
      helper,
      DOCKER_HUB.has(host) ? DOCKER_HUB_KEY : (named ?? host),
    );
    if (credentials !== null || named !== undefined) return credentials;
  }
  const auths = objectOf(config.auths);
  const key = Object.keys(auths).find((each) => matchesHost(each, host));
  return key === undefined ? null : credentialsIn(objectOf(auths[key]));
}

async function readConfig(setting: string | null): Promise<Json> {
  if (setting?.trimStart().startsWith("{")) return parseConfig(setting, "the Docker configuration");
  const path = setting ?? join(process.env.DOCKER_CONFIG ?? join(homedir(), ".docker"), "config.json");
  try {
    return parseConfig(await readFile(path, "utf8"), path);
  } catch (error) {
    if (setting === null && (error as NodeJS.ErrnoException).code === "ENOENT") return {};
    throw error;
  }
}

/** The parse error is omitted because it could quote a password. */
function parseConfig(text: string, name: string): Json {
  try {
    return objectOf(JSON.parse(text));
  } catch {
    throw new Error(`${name} is not valid JSON`);
  }
}

/** A key is a host name, or a URL with a scheme and path. */
function matchesHost(key: string, host: string): boolean {
  const named = key.replace(/^https?:\/\//, "").replace(/\/.*$/, "");
  return named === host || (DOCKER_HUB.has(named) && DOCKER_HUB.has(host));
}

function credentialsIn(entry: Json): Credentials | null {
  const { registrytoken, identitytoken, auth, username, password } = entry;
  if (isNonEmptyString(registrytoken)) return { kind: "bearer", token: registrytoken };
  if (isNonEmptyString(identitytoken)) return { kind: "identity", token: identitytoken };
  if (isNonEmptyString(username) && isNonEmptyString(password))
    return { kind: "password", user: username, password };
  if (!isNonEmptyString(auth)) return null;
  const decoded = Buffer.from(auth, "base64").toString("utf8").replace(/\0+$/, "");
  const colon = decoded.indexOf(":");
  if (colon < 0) return null;
  return { kind: "password", user: decoded.slice(0, colon), password: decoded.slice(colon + 1) };
}

/** Every credential helper prints this message if it has no credentials for the address. */
const NOT_FOUND = "credentials not found in native keychain";
const HELPER_MESSAGE_CHARS_MAX = 500;

/**
 * The credential helper protocol: the address on stdin, and on stdout either JSON or, with a nonzero exit code, an error
 * message. Some helpers print the cause on stderr.
 */
async function runCredentialHelper(name: string, address: string): Promise<Credentials | null> {
  const program = `docker-credential-${name}`;
  const options = { input: address, timeoutMs: CREDENTIAL_HELPER_MS };
  const { succeeded, stdout, stderr, exitDescription } = await attempt([program, "get"], options).catch(
    (error: Error) => {
      throw error instanceof ProgramTimeout ? error : new Error(`cannot run ${program}: ${error.message}`);
    },
  );
  if (!succeeded) {
    if (stdout.trim() === NOT_FOUND) return null;
    // A helper that fails after printing its result must not leak the secret to the task's owner.
    const output = `${/"secret"/i.test(stdout) ? "" : stdout} ${stderr}`.replace(/\s+/g, " ").trim();
    throw new Error(
      `${program} failed (${exitDescription}): ${output.slice(0, HELPER_MESSAGE_CHARS_MAX) || "no error message"}`,
    );
  }
  const { Username: user, Secret: secret } = parseConfig(stdout, `the output of ${program}`);
  if (!isNonEmptyString(user) || !isNonEmptyString(secret)) return null;
  return user === "<token>"
    ? { kind: "identity", token: secret }
    : { kind: "password", user, password: secret };
}

function objectOf(value: unknown): Json {
  return typeof value === "object" && value !== null ? (value as Json) : {};
}
