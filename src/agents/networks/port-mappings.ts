// Reads, restores and removes the iptables rules of the CNI portmap plugin.

import { readFile } from "node:fs/promises";
import { isObject } from "../../kernel/is-object.ts";
import { type Attachment, type AttachTarget, attach, detach } from "./attachment.ts";
import type { JsonObject } from "./configurations.ts";
import { listRules } from "./firewall.ts";
import { deleteFlows } from "./flows.ts";
import { addressesIn } from "./results.ts";

/** The mappings of one container on one network. */
export interface PortMappings {
  readonly network: string;
  readonly containerId: string;
  /** False if the container's chain is empty, or if no packet reaches it. */
  readonly isInEffect: boolean;
  readonly udp: readonly { readonly hostPort: string; readonly address: string }[];
}

const ENTRY_CHAIN = "CNI-HOSTPORT-DNAT";
const ENTRY_RULE = /--comment "dnat name: \\"([^\\]+)\\" id: \\"([^\\]+)\\"".* -j (\S+)$/;
const UDP_RULE = /-p udp .*--dport (\d+) .*--to-destination ([\d.]+):/;
const PORTMAP = { type: "portmap", capabilities: { portMappings: true } };

/** Returns null if the host has no usable iptables. */
export async function readPortMappings(): Promise<readonly PortMappings[] | null> {
  const rules = await listRules("nat").catch(() => null);
  return rules && parsePortMappings(rules);
}

/** @param rules of the nat table, in the format of `iptables -S` */
export function parsePortMappings(rules: readonly string[]): readonly PortMappings[] {
  const chains = Map.groupBy(rules, (rule) => rule.split(" ", 2)[1]);
  const jumpsTo = (chain: string, target: string) =>
    chains.get(chain)?.some((rule) => rule.endsWith(` -j ${target}`)) === true;
  const isReachable = jumpsTo("PREROUTING", ENTRY_CHAIN) && jumpsTo("OUTPUT", ENTRY_CHAIN);
  // A container has one entry rule for each protocol and for every 15 ports.
  const byChain = new Map<string, PortMappings>();
  for (const rule of chains.get(ENTRY_CHAIN) ?? []) {
    const [, network = "", containerId = "", chain] = ENTRY_RULE.exec(rule) ?? [];
    if (chain === undefined) continue;
    const own = chains.get(chain) ?? [];
    const udp = own.flatMap((each) => {
      const [, hostPort, address = ""] = UDP_RULE.exec(each) ?? [];
      return hostPort === undefined ? [] : [{ hostPort, address }];
    });
    byChain.set(chain, { network, containerId, isInEffect: isReachable && own.length > 0, udp });
  }
  return [...byChain.values()];
}

/** Whether the attachment's mappings belong in the IPv4 nat table. */
export function hasPortMappings({ plugins, capabilities, result }: Attachment): boolean {
  return (
    "portMappings" in capabilities &&
    plugins.some(
      ({ type, backend, capabilities: declared }) =>
        type === "portmap" && backend !== "nftables" && isObject(declared) && declared.portMappings === true,
    ) &&
    addressesIn(result).some(({ protocol }) => protocol === "IPv4")
  );
}

/** Repeats the ADD of the plugins that only add rules, which is idempotent. */
export function restorePortMappings(attachment: Attachment, target: AttachTarget): Promise<void> {
  const plugins = attachment.plugins.filter(({ type }) => type === "portmap" || type === "firewall");
  return attach({ ...attachment, plugins }, target, async () => undefined);
}

export async function removePortMappings(
  { network, containerId, udp }: PortMappings,
  pluginDirs: readonly string[],
): Promise<void> {
  await removePortmapRules(network, containerId, pluginDirs);
  // A UDP flow has no end, so it would keep its NAT binding while the client sends.
  for (const { hostPort, address } of udp)
    await deleteFlows(["--proto", "udp", "--orig-port-dst", hostPort, "--reply-src", address]);
}

/** For a container whose interface has disappeared with its network namespace. */
export function removePortmapRules(
  network: string,
  containerId: string,
  pluginDirs: readonly string[],
  result?: JsonObject,
): Promise<void> {
  // portmap removes all rules of the container, but only if it is given a mapping.
  const attachment = portmapOnly(network, pluginDirs, [{ hostPort: 1, containerPort: 1, protocol: "tcp" }]);
  return detach(
    { ...attachment, ...(result && { result }) },
    { containerId, namespace: "", environment: {} },
  );
}

/** The mappings of a container that an executor has attached through libcni, or null if it has none. */
export async function readCachedAttachment(
  cacheDir: string,
  network: string,
  containerId: string,
  pluginFolders: readonly string[],
): Promise<Attachment | null> {
  const cached = await readFile(`${cacheDir}/results/${network}-${containerId}-eth0`, "utf8")
    .then((text) => JSON.parse(text) as { capabilityArgs?: JsonObject; result?: JsonObject })
    .catch(() => null);
  const mappings = cached?.capabilityArgs?.portMappings;
  if (!Array.isArray(mappings) || mappings.length === 0 || cached?.result === undefined) return null;
  return { ...portmapOnly(network, pluginFolders, mappings), result: cached.result };
}

function portmapOnly(
  network: string,
  pluginFolders: readonly string[],
  portMappings: readonly unknown[],
): Attachment {
  const capabilities = { portMappings };
  return { interface: "eth0", network, version: "0.4.0", plugins: [PORTMAP], pluginFolders, capabilities };
}
