// Attaches one container interface to one network by running the network's CNI plugins in order, and detaches it in
// reverse.
import { hostAddressLabel } from "../../contract/host-address-label.ts";
import {
  isAtLeast,
  isObject,
  type JsonObject,
  MESOS_ARGS,
  type NetworkConfiguration,
  type PluginConfiguration,
} from "./configurations.ts";
import { findPlugin, runProgram } from "./programs.ts";
import type { NetworkWish } from "./types.ts";
import { protocolsOf } from "./wishes.ts";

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
export interface Place {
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
  wish: NetworkWish,
  { name, versions, plugins }: NetworkConfiguration,
  pluginFolders: readonly string[],
): Promise<Attachment> {
  const programs = await Promise.all(plugins.map(({ type }) => findPlugin(type, pluginFolders)));
  const capabilities = capabilitiesOf(wish);
  const publishes = plugins.some(
    (plugin) => !WITHOUT_PORTS.has(plugin.type) || isAble(plugin, "portMappings"),
  );
  if ("portMappings" in capabilities && !publishes) {
    throw new Error(`the network "${wish.name}" has no plugin that supports port mappings, such as portmap`);
  }
  const args = { [MESOS_ARGS]: { network_info: wish.info } };
  return {
    interface: `eth${index}`,
    network: name,
    version: await commonVersion(versions, programs),
    plugins: plugins.map((plugin) => ({
      ...plugin,
      args: { ...(isObject(plugin.args) ? plugin.args : {}), ...args },
    })),
    pluginFolders,
    capabilities,
  };
}

/** The newest CNI version that all plugins support. Queries the plugins only if there is a choice. */
async function commonVersion(versions: readonly string[], programs: readonly string[]): Promise<string> {
  const [newest = "", ...older] = versions;
  if (older.length === 0) return newest;
  const known = await Promise.all(
    programs.map(async (program) => {
      const input = JSON.stringify({ cniVersion: newest });
      const { stdout } = await runProgram([program], { CNI_COMMAND: "VERSION" }, input);
      const answer = jsonOf(stdout)?.supportedVersions;
      return Array.isArray(answer) ? answer : versions;
    }),
  );
  return versions.find((version) => known.every((list) => list.includes(version))) ?? newest;
}

function capabilitiesOf({ info }: NetworkWish): JsonObject {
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

function hostAddress({ labels }: NetworkWish["info"], port: number, protocol: string): { hostIP?: string } {
  const label = labels?.labels?.find(({ key }) => key === hostAddressLabel(port, protocol));
  return label?.value === undefined ? {} : { hostIP: label.value };
}

function isAble({ capabilities }: PluginConfiguration, name: string): boolean {
  return isObject(capabilities) && capabilities[name] === true;
}

/**
 * Runs ADD for each plugin in order.
 * @param save called after each plugin, before the next one runs
 */
export async function attach(attachment: Attachment, place: Place, save: () => Promise<void>): Promise<void> {
  for (const plugin of attachment.plugins) {
    const result = await callPlugin("ADD", attachment, plugin, place);
    if (result === undefined)
      throw new Error(
        `the CNI plugin "${plugin.type}" of the network "${attachment.network}" returned no result`,
      );
    attachment.result = result;
    await save();
  }
}

/** Undoes a complete or partial `attach`. Rejects if any DEL fails, and can then be retried. */
export async function detach(attachment: Attachment, place: Place): Promise<void> {
  const faults: unknown[] = [];
  for (const plugin of attachment.plugins.toReversed()) {
    await callPlugin("DEL", attachment, plugin, place).catch((error: unknown) => faults.push(error));
  }
  if (faults.length > 0) throw faults[0];
}

async function callPlugin(
  command: "ADD" | "DEL",
  attachment: Attachment,
  plugin: PluginConfiguration,
  place: Place,
): Promise<JsonObject | undefined> {
  const program = await findPlugin(plugin.type, attachment.pluginFolders);
  const environment = {
    ...place.environment,
    CNI_COMMAND: command,
    CNI_CONTAINERID: place.containerId,
    CNI_IFNAME: attachment.interface,
    CNI_NETNS: place.namespace,
    CNI_PATH: attachment.pluginFolders.join(":"),
  };
  const ended = await runProgram(
    [program],
    environment,
    JSON.stringify(requestOf(command, attachment, plugin)),
  );
  if (ended.isWell) return jsonOf(ended.stdout);
  const { msg, details } = jsonOf(ended.stdout) ?? {};
  const told = [msg, details].filter((text) => typeof text === "string" && text !== "").join("; ");
  const hint = told.includes('"iptables": executable file not found')
    ? "; install the Debian package iptables"
    : "";
  const why = `${told || ended.stderr.trim() || ended.end}${hint}`;
  throw new Error(`the CNI plugin "${plugin.type}" of the network "${attachment.network}" failed: ${why}`);
}

function requestOf(
  command: "ADD" | "DEL",
  { network, version, capabilities, result }: Attachment,
  plugin: PluginConfiguration,
): JsonObject {
  const { capabilities: _, ...own } = plugin;
  const wanted = Object.entries(capabilities).filter(([name]) => isAble(plugin, name));
  // Before CNI 0.4.0, plugins get prevResult only for ADD.
  const knowsResult = result !== undefined && (command === "ADD" || isAtLeast(version, "0.4.0"));
  return {
    ...own,
    cniVersion: version,
    name: network,
    ...(wanted.length === 0 ? {} : { runtimeConfig: Object.fromEntries(wanted) }),
    ...(knowsResult ? { prevResult: result } : {}),
  };
}

function jsonOf(text: string): JsonObject | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
