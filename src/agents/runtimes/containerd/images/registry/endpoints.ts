// Resolves a registry to its ordered list of endpoints using containerd's hosts.toml files, one directory per registry.
// The files are read on every pull, so changes need no restart.
import { access, readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { parse } from "smol-toml";

export interface Endpoint {
  /** Includes the path up to `/v2`, without a trailing slash. */
  readonly url: string;
  /** `host` or `host:port`; the key for looking up credentials. */
  readonly host: string;
  /** The "resolve" capability: can resolve a tag to a digest. */
  readonly resolves: boolean;
  /** The "pull" capability: can serve manifests and blobs by digest. */
  readonly pulls: boolean;
  readonly tls: TlsSettings;
  readonly headers: Readonly<Record<string, readonly string[]>>;
}

export interface TlsSettings {
  readonly rejectUnauthorized?: boolean;
  /** PEM certificates, added to Node's root certificates. */
  readonly ca?: readonly string[];
  readonly cert?: readonly string[];
  readonly key?: readonly string[];
}

type Table = Readonly<Record<string, unknown>>;

const DOCKER_HUB = "registry-1.docker.io";

/**
 * Returns the mirrors, followed by the registry's own server. Rejects with an Error that names the invalid file.
 * @param dir containerd's `config_path`, such as /etc/containerd/certs.d; need not exist
 */
export async function endpointsOf(registry: string, dir: string): Promise<readonly Endpoint[]> {
  const hostDir = await dirOf(registry, dir);
  const text = hostDir === null ? null : await readOptional(resolve(hostDir, "hosts.toml"));
  if (hostDir === null || text === null) return [await endpoint(defaultServer(registry), {}, "")];
  try {
    return await readHosts(registry, parse(text), hostDir);
  } catch (error) {
    throw new Error(`${resolve(hostDir, "hosts.toml")}: ${(error as Error).message}`, { cause: error });
  }
}

/** Plain HTTP is the default only for loopback addresses. */
function defaultServer(registry: string): string {
  if (registry === "docker.io") return `https://${DOCKER_HUB}`;
  return `${isLoopback(registry) ? "http" : "https"}://${registry}`;
}

export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d+)?$/.test(host);
}

/** Uses containerd's lookup order: `host_5000_`, `host:5000`, then `_default`. */
async function dirOf(registry: string, dir: string): Promise<string | null> {
  const names = [registry.replace(/:(\d+)$/, "_$1_"), registry, "_default"];
  for (const name of names) {
    const hostDir = resolve(dir, name);
    const exists = await access(hostDir).then(
      () => true,
      () => false,
    );
    if (exists) return hostDir;
  }
  return null;
}

async function readOptional(path: string): Promise<string | null> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}

async function readHosts(registry: string, file: Table, hostDir: string): Promise<readonly Endpoint[]> {
  const hosts = file.host === undefined ? {} : table(file.host, "host");
  const mirrors = Object.entries(hosts).map(([url, settings]) =>
    endpoint(url, table(settings, url), hostDir),
  );
  const server = file.server === undefined ? defaultServer(registry) : text(file.server, "server");
  return [...(await Promise.all(mirrors)), await endpoint(server, file, hostDir)];
}

async function endpoint(address: string, settings: Table, hostDir: string): Promise<Endpoint> {
  const full = /^https?:\/\//.test(address) ? address : `https://${address}`;
  if (!URL.canParse(full)) throw new Error(`"${address}" is not a valid URL`);
  const { protocol, host, pathname } = new URL(full);
  const path = pathname.replace(/\/+$/, "");
  const apiPath = settings.override_path === true || path.endsWith("/v2") ? path : `${path}/v2`;
  const enabled = capabilities(settings.capabilities);
  return {
    url: `${protocol}//${host}${apiPath}`,
    host,
    resolves: enabled.includes("resolve"),
    pulls: enabled.includes("pull"),
    tls: protocol === "https:" ? await tlsOf(settings, hostDir) : {},
    headers: headersOf(settings.header),
  };
}

function capabilities(value: unknown): readonly string[] {
  const named = value === undefined ? [] : strings(value, "capabilities").map((name) => name.toLowerCase());
  const unknown = named.find((name) => !["pull", "resolve", "push"].includes(name));
  if (unknown !== undefined) throw new Error(`unknown capability "${unknown}"`);
  return named.length === 0 ? ["pull", "resolve"] : named;
}

async function tlsOf(settings: Table, hostDir: string): Promise<TlsSettings> {
  const read = (path: string) => readFile(resolve(hostDir, path), "utf8");
  const ca = settings.ca === undefined ? [] : strings(settings.ca, "ca");
  const pairs = settings.client === undefined ? [] : clientPairs(settings.client);
  return {
    ...(settings.skip_verify === true ? { rejectUnauthorized: false } : {}),
    ...(ca.length === 0 ? {} : { ca: await Promise.all(ca.map(read)) }),
    ...(pairs.length === 0
      ? {}
      : {
          cert: await Promise.all(pairs.map(([cert]) => read(cert))),
          key: await Promise.all(pairs.map(([, key]) => read(key))),
        }),
  };
}

/** Accepts a combined certificate and key file, a list of such files, or a list of [certificate, key] pairs. */
function clientPairs(value: unknown): readonly (readonly [cert: string, key: string])[] {
  const items = Array.isArray(value) ? value : [value];
  return items.map((item) => {
    const [cert, key = cert] = strings(item, "client");
    if (cert === undefined || key === undefined) throw new Error('"client" must specify a file');
    return [cert, key];
  });
}

function headersOf(value: unknown): Readonly<Record<string, readonly string[]>> {
  const headers = value === undefined ? {} : table(value, "header");
  return Object.fromEntries(Object.entries(headers).map(([name, item]) => [name, strings(item, name)]));
}

function table(value: unknown, name: string): Table {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Table;
  throw new Error(`"${name}" must be a table`);
}

function text(value: unknown, name: string): string {
  if (typeof value === "string") return value;
  throw new Error(`"${name}" must be a string`);
}

/** Accepts a string or a list of strings. */
function strings(value: unknown, name: string): readonly string[] {
  return Array.isArray(value) ? value.map((item) => text(item, name)) : [text(value, name)];
}
