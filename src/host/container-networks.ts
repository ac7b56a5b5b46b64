// Re-exports the network settings for code that starts an agent.
export { type DefaultDns, parseDefaultDns } from "../agents/networks/default-dns.ts";
export {
  DEFAULT_CONFIGURATIONS,
  DEFAULT_PLUGINS,
  type NetworkSettings,
} from "../agents/networks/networks.ts";
export { parseSubnet, type Subnet } from "../agents/networks/own-bridge.ts";
