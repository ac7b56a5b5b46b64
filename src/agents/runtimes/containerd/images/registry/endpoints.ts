// Resolves a registry to its ordered list of endpoints using containerd's hosts.toml files, one directory per registry.
// These files and the certificates are read on every pull, so changes need no restart.
import { access, readFile } from "node:fs/promises";
import { resolve } from "node:path";
import { parse } from "smol-toml";
import type { TlsSettings } from "../../../../../http/outgoing/client.ts";
import { orElse } from "../../../../expected-errors.ts";
import { mergeTls, readCertificateFiles } from "./certificate-files.ts";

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

type Table = Readonly<Record<string, unknown>>;

const DOCKER_HUB = "registry-1.docker.io";

/**
 * Returns the mirrors, followed by the registry's own server. Rejects with an Error that names the invalid file.
 * @param configPath containerd's `config_path`: directories separated by colons, which need not exist
 */
export async function endpointsOf(registry: string, configPath: string): Promise<readonly Endpoint[]> {
  const roots = configPath.split(":").filter((root) => root !== "");
  const hostDirs = await existingDirs(roots, [...dirNames(registry), "_default"]);
  const [hostDir] = hostDirs;
  const text = hostDir === undefined ? null : await readOptional(resolve(hostDir, "hosts.toml"));
  if (hostDir === undefined || text === null) return [await defaultEndpoint(registry, roots, hostDirs)];
  const endpoints = await readHostsFile(registry, text, hostDir);
  const withCertificates = async (each: Endpoint): Promise<Endpoint> => {
    const tls = await certificatesIn(await existingDirs(roots, dirNames(each.host)));
    return { ...each, tls: mergeTls([each.tls, tls]) };
  };
  return await Promise.all(endpoints.map(withCertificates));
}

async function readHostsFile(registry: string, text: string, hostDir: string): Promise<readonly Endpoint[]> {
  try {
    return await readHosts(registry, parse(text), hostDir);
  } catch (error) {
    throw new Error(`${resolve(hostDir, "hosts.toml")}: ${(error as Error).message}`, { cause: error });
  }
}

/** The endpoint of a registry without a hosts.toml. A registry on loopback uses HTTPS if it has its own certificates. */
async function defaultEndpoint(
  registry: string,
  roots: readonly string[],
  hostDirs: readonly string[],
): Promise<Endpoint> {
  const own = await certificatesIn(await existingDirs(roots, dirNames(registry)));
  const hasOwn = Object.keys(own).length > 0;
  const server = hasOwn && isLoopback(registry) ? `https://${registry}` : defaultServer(registry);
  return { ...(await endpoint(server, {}, "")), tls: hasOwn ? own : await certificatesIn(hostDirs) };
}

async function certificatesIn(dirs: readonly string[]): Promise<TlsSettings> {
  return mergeTls(await Promise.all(dirs.map(readCertificateFiles)));
}

/** Plain HTTP is the default only for loopback addresses. */
function defaultServer(registry: string): string {
  if (registry === "docker.io") return `https://${DOCKER_HUB}`;
  return `${isLoopback(registry) ? "http" : "https"}://${registry}`;
}

export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d+)?$/.test(host);
}

/** Uses containerd's lookup order: `host_5000_`, then `host:5000`. */
function dirNames(host: string): readonly string[] {
  return [...new Set([host.replace(/:(\d+)$/, "_$1_"), host])];
}

async function existingDirs(roots: readonly string[], names: readonly string[]): Promise<readonly string[]> {
  const paths = roots.flatMap((root) => names.map((name) => resolve(root, name)));
  const found = paths.map((path) =>
    access(path).then(
      () => [path],
      () => [],
    ),
  );
  return (await Promise.all(found)).flat();
}

function readOptional(path: string): Promise<string | null> {
  return readFile(path, "utf8").catch(orElse(null, "ENOENT"));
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
