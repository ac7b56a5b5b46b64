// Decides from an agent's settings whether it joins the cluster network, and opens its side of it.
import { join } from "node:path";
import { ClusterNetwork } from "../../agents/cluster-network/cluster-network.ts";
import { ipVersionOf, parseAddress } from "../../kernel/address.ts";
import type { Logger } from "../../kernel/ports.ts";
import { NETWORK_TURNED_OFF } from "../../state/network/model.ts";
import { isLoopback } from "../net/host-ip.ts";
import { DEFAULT_PLUGINS, type NetworkSettings } from "./networks.ts";

interface AgentAddresses {
  /** The advertised address. */
  readonly ip: string;
  /** `host:port` of the masters. */
  readonly masters: readonly string[];
  readonly networks: NetworkSettings;
}

/** Returns why the settings rule out the cluster network, or null. */
export function whyDisabled({ ip, masters, networks }: AgentAddresses): string | null {
  const mode = networks.clusterNetwork ?? "auto";
  if (mode === "off") return NETWORK_TURNED_OFF;
  if (ipVersionOf(ip) === 6)
    return `the agent advertises ${ip}, but the cluster network needs an IPv4 address`;
  if (mode === "on") return null;
  // A cluster on the loopback interface is for development, and must not change the machine's network unasked.
  const hint = "start it with --cluster-network on to join anyway";
  if (isLoopback(ip)) return `the agent advertises the loopback address ${ip}; ${hint}`;
  const isLocal = (master: string) => {
    const address = parseAddress(master, 1);
    return address.ok && isLoopback(address.value.host);
  };
  return masters.length > 0 && masters.every(isLocal)
    ? `the agent reaches its masters on the loopback interface; ${hint}`
    : null;
}

export function networkDirectories(workDirectory: string) {
  return { dir: join(workDirectory, "cluster-network"), networksDir: join(workDirectory, "networks") };
}

export function openClusterNetwork(
  agent: AgentAddresses & { readonly workDirectory: string; readonly logger: Logger },
): Promise<ClusterNetwork> {
  const { workDirectory, networks, logger } = agent;
  const disabled = whyDisabled(agent) ?? (process.getuid?.() === 0 ? null : "the agent does not run as root");
  if (disabled !== null) logger.info("cluster-network.disabled", { reason: disabled });
  return ClusterNetwork.open({
    ...networkDirectories(workDirectory),
    address: agent.ip,
    disabled,
    cniConfigurations: networks.configurations,
    cniPlugins: [...new Set([...networks.plugins, ...DEFAULT_PLUGINS])],
    logger,
  });
}
