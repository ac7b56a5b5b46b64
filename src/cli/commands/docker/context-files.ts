// Reads and writes the files in which Docker's CLI keeps its contexts. Other contexts and settings stay as they are.

import { createHash } from "node:crypto";
import { readFile, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { writePrivately } from "../../../files/replace.ts";
import { hasCode } from "../../../kernel/errors.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { parseJson } from "../../../kernel/text/json.ts";
import { type ProxyPaths, proxyDirectory, proxyPaths } from "./proxy/control.ts";
import { MASTERS_FILE, SERVER_FILE } from "./proxy/upstream.ts";

/** Marks the contexts that this command may replace and remove. */
const DESCRIPTION_PREFIX = "Tepui";

export interface DockerContext {
  readonly name: string;
  readonly description: string;
  /** `tcp://host:port` */
  readonly host: string;
  /** Lets the proxy find another server after that of `host` has been replaced. */
  readonly masters?: readonly string[];
  /** PEM. */
  readonly files: Readonly<Record<"ca" | "cert" | "key", string>>;
  /** Makes Docker's CLI connect to the local proxy, which then has the files and the host. */
  readonly proxy?: ProxyPaths | undefined;
}

export function dockerConfigDirectory({ DOCKER_CONFIG }: NodeJS.ProcessEnv = process.env): string {
  return DOCKER_CONFIG ? resolve(DOCKER_CONFIG) : join(homedir(), ".docker");
}

/** The directory with ca.pem, cert.pem and key.pem, which is also what DOCKER_CERT_PATH expects. */
export function certificateDirectory(config: string, name: string): string {
  return join(contextDirectory(config, "tls", name), "docker");
}

export async function ownerOfContext(config: string, name: string): Promise<"tepui" | "other" | undefined> {
  const meta = await readJson(metaPath(config, name));
  if (meta === undefined) return undefined;
  const description = isObject(meta.Metadata) ? String(meta.Metadata.Description) : "";
  return description.startsWith(DESCRIPTION_PREFIX) ? "tepui" : "other";
}

/** Undefined if Tepui has no such context. */
export async function isProxied(config: string, name: string): Promise<boolean | undefined> {
  if ((await ownerOfContext(config, name)) !== "tepui") return undefined;
  const { Endpoints } = (await readJson(metaPath(config, name))) ?? {};
  return (
    isObject(Endpoints) && isObject(Endpoints.docker) && String(Endpoints.docker.Host).startsWith("unix:")
  );
}

export async function writeContext(
  config: string,
  { name, description, host, masters = [], files, proxy }: DockerContext,
): Promise<void> {
  const directory = proxy?.certificates ?? certificateDirectory(config, name);
  for (const [file, pem] of Object.entries(files)) await writePrivately(join(directory, `${file}.pem`), pem);
  if (proxy !== undefined) await writePrivately(join(directory, SERVER_FILE), host.replace("tcp://", ""));
  if (proxy !== undefined) await writePrivately(join(directory, MASTERS_FILE), masters.join());
  const meta = {
    Name: name,
    Metadata: { Description: `${DESCRIPTION_PREFIX}: ${description}` },
    Endpoints: {
      docker: { Host: proxy === undefined ? host : `unix://${proxy.socket}`, SkipTLSVerify: false },
    },
  };
  await writePrivately(metaPath(config, name), JSON.stringify(meta));
  if (proxy !== undefined)
    return await rm(contextDirectory(config, "tls", name), { recursive: true, force: true });
  // Without its socket, a former proxy exits. The list of its containers stays for its return.
  const former = proxyPaths(config, name);
  for (const path of [former.socket, join(former.certificates, "key.pem")]) await rm(path, { force: true });
}

export async function selectedContext(config: string): Promise<string | undefined> {
  const { currentContext } = (await readJson(join(config, "config.json"))) ?? {};
  return typeof currentContext === "string" ? currentContext : undefined;
}

/** @param name undefined for Docker's default context */
export async function selectContext(config: string, name: string | undefined): Promise<void> {
  const path = join(config, "config.json");
  await writePrivately(
    path,
    `${JSON.stringify({ ...(await readJson(path)), currentContext: name }, null, "\t")}\n`,
  );
}

export async function removeContext(config: string, name: string): Promise<void> {
  if ((await selectedContext(config)) === name) await selectContext(config, undefined);
  for (const kind of ["meta", "tls"] as const)
    await rm(contextDirectory(config, kind, name), { recursive: true, force: true });
  await rm(proxyDirectory(config, name), { recursive: true, force: true });
}

function contextDirectory(config: string, kind: "meta" | "tls", name: string): string {
  return join(config, "contexts", kind, createHash("sha256").update(name).digest("hex"));
}

function metaPath(config: string, name: string): string {
  return join(contextDirectory(config, "meta", name), "meta.json");
}

async function readJson(path: string): Promise<Readonly<Record<string, unknown>> | undefined> {
  const text = await readFile(path, "utf8").catch((error: unknown) => {
    if (!hasCode(error, "ENOENT")) throw error;
  });
  if (text === undefined) return undefined;
  // The parser's message would quote the file, which holds registry passwords.
  const value = parseJson(text.trim() || "{}");
  if (isObject(value)) return value;
  throw new Error(`cannot update ${path}: it is not a JSON object`);
}
