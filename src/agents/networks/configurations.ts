// Reads CNI network configurations from a directory of .conf, .json and .conflist files. Nothing is cached.
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { errorMessage } from "../../kernel/errors.ts";
import { isObject } from "../../kernel/is-object.ts";
import { orElse } from "../expected-errors.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

/** A plugin's configuration. All other fields are plugin-specific. */
export interface PluginConfiguration extends JsonObject {
  readonly type: string;
}

export interface NetworkConfiguration {
  readonly name: string;
  /** Supported versions of the CNI specification, newest first. Not empty. */
  readonly versions: readonly string[];
  /** In ADD order. Not empty. */
  readonly plugins: readonly PluginConfiguration[];
}

const FILE = /\.(conf|json|conflist)$/;
/** The default for a file without a version. */
const OLDEST_VERSION = "0.1.0";
/** Versions from 2.0 on may be incompatible. */
const KNOWN_VERSION = /^[01]\.\d+\.\d+$/;

export interface LoadedConfigurations {
  /** By name. If several files use the same name, the first one wins. */
  readonly networks: ReadonlyMap<string, NetworkConfiguration>;
  /** One message per invalid file. */
  readonly errors: readonly string[];
}

export async function readConfigurations(dir: string): Promise<LoadedConfigurations> {
  const networks = new Map<string, NetworkConfiguration>();
  const errors: string[] = [];
  const names = await readdir(dir).catch(orElse([], "ENOENT"));
  for (const file of names.filter((name) => FILE.test(name)).sort()) {
    try {
      const network = parseConfiguration(await readFile(join(dir, file), "utf8"));
      if (!networks.has(network.name)) networks.set(network.name, network);
    } catch (error) {
      errors.push(`${join(dir, file)}: ${errorMessage(error)}`);
    }
  }
  return { networks, errors };
}

/**
 * Parses a single-plugin configuration or a configuration list.
 * @throws Error if it is invalid
 */
export function parseConfiguration(text: string): NetworkConfiguration {
  const document: unknown = JSON.parse(text.replace(/^\uFEFF/, ""));
  if (!isObject(document)) throw new Error("expected a JSON object");
  const { name, cniVersion = OLDEST_VERSION, cniVersions = [], plugins = [document] } = document;
  if (typeof name !== "string" || !/^[A-Za-z0-9][\w.-]*$/.test(name))
    throw new Error('"name" is missing or invalid');
  const versions = [cniVersion, ...(Array.isArray(cniVersions) ? cniVersions : [])].filter(isKnownVersion);
  if (versions.length === 0) throw new Error(`unsupported "cniVersion" ${JSON.stringify(cniVersion)}`);
  if (!Array.isArray(plugins) || plugins.length === 0) throw new Error('"plugins" must be a non-empty list');
  return { name, versions: [...new Set(versions)].sort(newestFirst), plugins: plugins.map(validatePlugin) };
}

function validatePlugin(plugin: unknown): PluginConfiguration {
  const type = isObject(plugin) ? plugin.type : undefined;
  if (!isObject(plugin) || typeof type !== "string" || !/^[\w.-]+$/.test(type) || /^\.+$/.test(type)) {
    throw new Error('the "type" of a plugin is missing or is not a valid executable name');
  }
  if (isObject(plugin.args) && MESOS_ARGS in plugin.args)
    throw new Error(`"${MESOS_ARGS}" in "args" is reserved for the agent`);
  return { ...plugin, type };
}

/** The key in `args` under which plugins receive the framework's NetworkInfo. */
export const MESOS_ARGS = "org.apache.mesos";

function isKnownVersion(version: unknown): version is string {
  return typeof version === "string" && KNOWN_VERSION.test(version);
}

function newestFirst(a: string, b: string): number {
  return isAtLeast(a, b) ? -1 : 1;
}

export function isAtLeast(version: string, minimum: string): boolean {
  return version.localeCompare(minimum, "en", { numeric: true }) >= 0;
}
