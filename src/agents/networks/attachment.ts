// Attaches one container interface to one network by running the network's CNI plugins in order, and detaches it in
// reverse.

import { protocolsOf } from "../../contract/container-options/network-spec.ts";
import type { NetworkRequest } from "../../contract/container-options/network-types.ts";
import { hostAddressLabel } from "../../contract/host-address-label.ts";
import { isObject } from "../../kernel/is-object.ts";
import {
  isAtLeast,
  type JsonObject,
  MESOS_ARGS,
  type NetworkConfiguration,
  type PluginConfiguration,
} from "./configurations.ts";
import { findPlugin, runProgram } from "./programs.ts";

/** Persisted before any plugin runs, because DEL needs the same input as ADD. */
export interface Attachment {
  readonly interface: string;
  readonly network: string;
  readonly version: string;
  readonly plugins: readonly PluginConfiguration[];
  readonly pluginFolders: readonly string[];
  /** Capability arguments by CNI name. Each is passed only to the plugins that declare it. */
  readonly capabilities: JsonObject;
  /** The result of the last successful ADD. */
  result?: JsonObject;
}

/** The container and network namespace that the plugins operate on. */
export interface AttachTarget {
  readonly containerId: string;
  /** Path of the network namespace; empty if it no longer exists. */
  readonly namespace: string;
  readonly environment: Readonly<Record<string, string>>;
}

/** Plugins that are known not to support port mappings. */
const WITHOUT_PORTS: ReadonlySet<string> = new Set(
  "bandwidth bridge dummy firewall host-device ipvlan loopback macvlan ptp sbr tap tuning vlan vrf".split(
    " ",
  ),
);

/** Rejects if the network cannot satisfy the request. Has no side effects. */
export async function planAttachment(
  index: number,
  request: NetworkRequest,
  { name, versions, plugins }: NetworkConfiguration,
  pluginDirs: readonly string[],
): Promise<Attachment> {
  const programs = await Promise.all(plugins.map(({ type }) => findPlugin(type, pluginDirs)));
  const capabilities = capabilitiesOf(request);
  const mapsPorts = plugins.some(
    (plugin) => !WITHOUT_PORTS.has(plugin.type) || hasCapability(plugin, "portMappings"),
  );
  if ("portMappings" in capabilities && !mapsPorts) {
    throw new Error(
      `the network "${request.name}" has no plugin that supports port mappings, such as portmap`,
    );
  }
  const args = { [MESOS_ARGS]: { network_info: request.info } };
  return {
    interface: `eth${index}`,
    network: name,
    version: await commonVersion(versions, programs),
    plugins: plugins.map((plugin) => ({
      ...plugin,
      args: { ...(isObject(plugin.args) ? plugin.args : {}), ...args },
    })),
    pluginFolders: pluginDirs,
    capabilities,
  };
}

/** The newest CNI version that all plugins support. Queries the plugins only if there is a choice. */
async function commonVersion(versions: readonly string[], programs: readonly string[]): Promise<string> {
  const [newest = "", ...older] = versions;
  if (older.length === 0) return newest;
  const supportedByPlugin = await Promise.all(
    programs.map(async (program) => {
      const input = JSON.stringify({ cniVersion: newest });
      const { stdout } = await runProgram([program], { CNI_COMMAND: "VERSION" }, input);
      const supported = parseJsonObject(stdout)?.supportedVersions;
      return Array.isArray(supported) ? supported : versions;
    }),
  );
  return versions.find((version) => supportedByPlugin.every((list) => list.includes(version))) ?? newest;
}

function capabilitiesOf({ info }: NetworkRequest): JsonObject {
  const ports = (info.port_mappings ?? []).flatMap((mapping) =>
    protocolsOf(mapping).map((protocol) => ({
      hostPort: mapping.host_port,
      containerPort: mapping.container_port,
      protocol,
      ...hostAddress(info, mapping.host_port, protocol),
    })),
  );
  const ips = (info.ip_addresses ?? []).flatMap(({ ip_address = "" }) =>
    ip_address === "" ? [] : [ip_address],
  );
  return {
    ...(ports.length === 0 ? {} : { portMappings: ports }),
    ...(ips.length === 0 ? {} : { ips }),
  };
}

function hostAddress(
  { labels }: NetworkRequest["info"],
  port: number,
  protocol: string,
): { hostIP?: string } {
  const label = labels?.labels?.find(({ key }) => key === hostAddressLabel(port, protocol));
  return label?.value === undefined ? {} : { hostIP: label.value };
}

function hasCapability({ capabilities }: PluginConfiguration, name: string): boolean {
  return isObject(capabilities) && capabilities[name] === true;
}

/**
 * Runs ADD for each plugin in order.
 * @param save called after each plugin, before the next one runs
 */
export async function attach(
  attachment: Attachment,
  target: AttachTarget,
  save: () => Promise<void>,
): Promise<void> {
  for (const plugin of attachment.plugins) {
    const result = await callPlugin("ADD", attachment, plugin, target);
    if (result === undefined)
      throw new Error(
        `the CNI plugin "${plugin.type}" of the network "${attachment.network}" returned no result`,
      );
    attachment.result = result;
    await save();
  }
}

/**
 * Undoes a complete or partial `attach`. Rejects if any DEL fails, and can then be retried.
 * @param beforeRelease called before the DEL of the first plugin, which releases the addresses
 */
export async function detach(
  attachment: Attachment,
  target: AttachTarget,
  beforeRelease?: () => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  for (const plugin of attachment.plugins.toReversed()) {
    if (plugin === attachment.plugins[0]) await beforeRelease?.();
    await callPlugin("DEL", attachment, plugin, target).catch((error: unknown) => errors.push(error));
  }
  if (errors.length > 0) throw errors[0];
}

async function callPlugin(
  command: "ADD" | "DEL",
  attachment: Attachment,
  plugin: PluginConfiguration,
  target: AttachTarget,
): Promise<JsonObject | undefined> {
  const program = await findPlugin(plugin.type, attachment.pluginFolders);
  const environment = {
    ...target.environment,
    CNI_COMMAND: command,
    CNI_CONTAINERID: target.containerId,
    CNI_IFNAME: attachment.interface,
    CNI_NETNS: target.namespace,
    CNI_PATH: attachment.pluginFolders.join(":"),
  };
  const result = await runProgram(
    [program],
    environment,
    JSON.stringify(buildPluginInput(command, attachment, plugin)),
  );
  if (result.succeeded) return parseJsonObject(result.stdout);
  const { msg, details } = parseJsonObject(result.stdout) ?? {};
  const pluginMessage = [msg, details].filter((text) => typeof text === "string" && text !== "").join("; ");
  const hint = pluginMessage.includes('"iptables": executable file not found')
    ? "; install the Debian package iptables"
    : "";
  const reason = `${pluginMessage || result.stderr.trim() || result.exitDescription}${hint}`;
  throw new Error(`the CNI plugin "${plugin.type}" of the network "${attachment.network}" failed: ${reason}`);
}

/** Without these settings, the plugin would put the container in firewalld's trusted zone, which opens all of the host's ports. */
export function isDefaultFirewall({ type, backend, firewalldZone }: PluginConfiguration): boolean {
  return type === "firewall" && !backend && !firewalldZone;
}

function buildPluginInput(
  command: "ADD" | "DEL",
  { network, version, capabilities, result }: Attachment,
  plugin: PluginConfiguration,
): JsonObject {
  const { capabilities: _, ...config } = plugin;
  const runtimeConfig = Object.entries(capabilities).filter(([name]) => hasCapability(plugin, name));
  // Before CNI 0.4.0, plugins get prevResult only for ADD.
  const passesPrevResult = result !== undefined && (command === "ADD" || isAtLeast(version, "0.4.0"));
  return {
    ...config,
    ...(isDefaultFirewall(plugin) ? { backend: "iptables" } : {}),
    cniVersion: version,
    name: network,
    ...(runtimeConfig.length === 0 ? {} : { runtimeConfig: Object.fromEntries(runtimeConfig) }),
    ...(passesPrevResult ? { prevResult: result } : {}),
  };
}

function parseJsonObject(text: string): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
