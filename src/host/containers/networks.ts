// Re-exports the network settings for code that starts an agent.

export { parseSubnet, type Subnet } from "../../agents/networks/default-bridge.ts";
export { parseDefaultDns } from "../../agents/networks/default-dns.ts";
export {
  DEFAULT_CONFIGURATIONS,
  DEFAULT_PLUGINS,
  type NetworkSettings,
} from "../../agents/networks/networks.ts";
