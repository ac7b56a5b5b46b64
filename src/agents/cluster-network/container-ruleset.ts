// The nftables table inside the network namespace of a named network's member. It leads Docker's DNS address to the
// agent, and translates between static addresses and those of the cluster network. The host sees only the latter, so
// the table has no part in isolation, and networks can use the same subnet.
import { isDefaultNetwork, isStaticAddress } from "../../contract/cluster-network.ts";
import { cidrOf, numberToIpv4, subnetOf } from "../../kernel/cidr.ts";
import { gatewayOf, type Layout } from "./layout.ts";
import type { NetworkTable } from "./table.ts";

/** The address of dockerd's name server on user-defined networks. Configurations of nginx and HAProxy name it. */
export const DOCKER_DNS = "127.0.0.11";
const TABLE = "ip tepui_container";

export interface ContainerRuleset {
  /** Replaces the table. */
  readonly script: string;
  /** The container's static addresses, with their prefix lengths. */
  readonly own: readonly string[];
  /** By static address, the addresses on the cluster network. */
  readonly peers: ReadonlyMap<string, string>;
}

/** @param address the container's address on the cluster network */
export function containerRuleset(
  table: NetworkTable,
  { subnet, range }: Pick<Layout, "subnet" | "range">,
  address: string,
): ContainerRuleset {
  const gateway = gatewayOf(subnet);
  const { own, peers, sources, destinations } = translations(table, address, gateway);
  const hosts = own.map(hostOf);
  const [first] = table.networksOf(address);
  const chains = [
    chain("requests", "nat hook output priority -100", [
      ...["udp", "tcp"].map((protocol) => `ip daddr ${DOCKER_DNS} ${protocol} dport 53 dnat to ${gateway}`),
      ...mapRule("dnat to ip daddr", peers),
    ]),
    // Before conntrack keeps the connection, so that a retransmission finds a peer that has become known.
    chain(
      "unknown_destinations",
      "filter hook output priority 0",
      own.map((each) => `ct state new ip daddr ${subnetOf(each)} ip daddr != ${hostOf(each)} drop`),
    ),
    chain(
      "own_source",
      "nat hook postrouting priority 100",
      hosts.map((host) => `ip saddr ${host} oifname != "lo" snat to ${address}`),
    ),
    chain(
      "unknown_sources",
      "filter hook prerouting priority -150",
      own.length === 0 ? [] : awaitSources(table, address, range),
    ),
    chain("own_destination", "nat hook prerouting priority -100", [
      ...mapRule(`ip daddr ${address} dnat to ip saddr`, destinations),
      // The hostname resolves to this address, so a server may listen only there.
      ...(first?.address !== undefined && own.includes(first.address)
        ? [`ip daddr ${address} dnat to ${hosts[0]}`]
        : []),
    ]),
    chain("peer_source", "nat hook input priority 100", mapRule("snat to ip saddr", sources)),
  ];
  const script = `add table ${TABLE}\ndelete table ${TABLE}\ntable ${TABLE} {\n${chains.join("")}}\n`;
  return { script, own, peers };
}

/** `sources` and `destinations` have the static addresses of a connection from a peer, by its address on the cluster network. */
function translations(table: NetworkTable, address: string, gateway: string) {
  const own: string[] = [];
  const peers = new Map<string, string>();
  const sources = new Map<string, string>();
  const destinations = new Map<string, string>();
  // In reverse, so that the first network takes precedence.
  for (const network of table.networksOf(address).toReversed()) {
    if (network.address === undefined || !isStaticAddress(network.address)) continue;
    own.unshift(network.address);
    peers.set(numberToIpv4(cidrOf(subnetOf(network.address)).start + 1), gateway);
    for (const peer of table.addressesIn(network.name)) {
      const translated = peer === address ? undefined : table.staticAddressOf(peer, network);
      if (translated === undefined) continue;
      peers.set(translated, peer);
      sources.set(peer, translated);
      destinations.set(peer, hostOf(network.address));
    }
  }
  for (const each of own) peers.delete(hostOf(each));
  return { own, peers, sources, destinations };
}

/**
 * A new container can connect before this agent knows its static address, which the server may check. The first two
 * addresses of an agent's subnet are its host's. Default networks are too large to list.
 */
function awaitSources(table: NetworkTable, address: string, range: string): readonly string[] {
  const names = table.networksOf(address).map(({ name }) => name);
  if (names.some(isDefaultNetwork) || table.localMembers.get(address)?.isPublished) return [];
  const known = [...new Set(names.flatMap((name) => [...table.addressesIn(name)]))].sort().join(", ");
  return [
    `meta l4proto tcp ct state new ip saddr ${range} ip saddr & 0.0.0.254 != 0.0.0.0 ip saddr != { ${known} } drop`,
  ];
}

function hostOf(address: string): string {
  return address.replace(/\/.*/, "");
}

function mapRule(statement: string, map: ReadonlyMap<string, string>): readonly string[] {
  const elements = [...map].map((pair) => pair.join(" : ")).sort();
  return map.size === 0 ? [] : [`${statement} map { ${elements.join(", ")} }`];
}

function chain(name: string, hook: string, rules: readonly string[]): string {
  return rules.length === 0 ? "" : `chain ${name} {\ntype ${hook}\n${rules.join("\n")}\n}\n`;
}
