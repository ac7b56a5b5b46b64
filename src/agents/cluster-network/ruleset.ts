// The cluster network's nftables table. Its rules depend only on the agent's addresses and encryption. Services, containers and peers
// are elements of hash sets, so neither a change nor a packet costs more in a larger cluster. A chain or a verdict map
// entry per service would: nft loads, and the kernel validates, all of them for every change.
// Every supported version of nft must accept both these rules and its own listing of them, which operators save.
// No set has ranges: on Linux 6.18, such a set is still empty for the first packets after its transaction.

import { numberToIpv4 } from "../../kernel/cidr.ts";
import { isAtLeast } from "../../kernel/network/encryption-stages.ts";
import type { PortRange } from "../firewall/open-ports.ts";
import { parseSubnet } from "../networks/default-bridge.ts";
import { hex } from "./guard.ts";
import { type Layout, tunnelAddressOf } from "./layout.ts";
import {
  BACKEND_DRAWS_MAX,
  BACKENDS_MAX,
  BACKENDS_SCANNED_MAX,
  CONNECT_SECONDS_MAX,
  CONNECTION_REPORT_SECONDS,
  FAILED_BACKEND_SECONDS,
  FAILED_BACKENDS_MAX,
  MARK_MASK,
  NFT_TABLE,
  PACKET_LOG_GROUP,
  REPORTED_ADDRESSES_MAX,
  VXLAN_DEVICE,
  VXLAN_ID,
  VXLAN_PORT,
  WIREGUARD_DEVICE,
} from "./limits.ts";

/** The destination that the client asked for, before and after NAT. */
const REQUESTED = "ct original ip daddr";
const REQUESTED_PORT = `${REQUESTED} . meta l4proto . ct original proto-dst`;
const TO_VIRTUAL_PORT = `meta l4proto { tcp, udp } ${REQUESTED_PORT} @ports`;
const IS_VXLAN = `udp dport ${VXLAN_PORT} @th,96,24 ${VXLAN_ID}`;
/** The source address is not routed through the interface on which the packet arrived. */
const IS_SPOOFED = "fib saddr . iif oif missing";

/**
 * Holds the slot of the backend that a connection's first packet tries. nft 1.0.2 accepts only typed fields in a lookup
 * key. Unlike the packet's mark, this one does not affect routing.
 */
const SLOT = "meta priority";

const REJECT_LISTINGS = "ip saddr @namespaced ip daddr . tcp dport @listings reject with tcp reset";

/** Resets a connection that was open before, and lets a new one retry. */
const RESET_OLD = "tcp flags & (syn | ack) == ack reject with tcp reset";

const TCP_IP_HEADERS_BYTES = 40;

const SIGNATURE = ["set signature { type mark; }", "chain signature { }"];
export const [SIGNATURE_BEGIN, SIGNATURE_END] = [1, 2];

/** Deletes the table. Adding it first lets the deletion succeed if it does not exist. */
export const DELETE_TABLE = `add table ${NFT_TABLE}\ndelete table ${NFT_TABLE}\n`;

/** Replaces the table with one that has all rules and no elements. It forwards nothing before `setMark`. */
export function ruleset(layout: Layout): string {
  const parts = [sets, translation, failureDetection, fences, tunnel, filter, isolation].map((part) =>
    part(layout),
  );
  return `${DELETE_TABLE}table ${NFT_TABLE} {\n${parts.flat().join("\n")}\n}\n`;
}

/**
 * Encloses the agent's transaction in rules and elements that it deletes again. `nft monitor` prints them, and a saved copy of
 * the table never has them (see monitors.ts).
 */
export function signed(script: string): string {
  const sign = (value: number) => [
    `add rule ${NFT_TABLE} signature meta mark ${value}`,
    `add element ${NFT_TABLE} signature { ${value} }`,
    `delete element ${NFT_TABLE} signature { ${value} }`,
  ];
  const declare = `table ${NFT_TABLE} { ${SIGNATURE.join("; ")}; }`;
  const first = script.startsWith(DELETE_TABLE) ? [declare] : [];
  return [
    ...first,
    ...sign(SIGNATURE_BEGIN),
    script,
    ...sign(SIGNATURE_END),
    `flush chain ${NFT_TABLE} signature`,
  ].join("\n");
}

/** Containers that are older than the encryption have a larger MTU. This keeps their new connections from being fragmented. */
export function clampSegments(mtu: number): string {
  const size = mtu - TCP_IP_HEADERS_BYTES;
  const rule = `oifname "${VXLAN_DEVICE}" tcp flags & syn == syn tcp option maxseg size > ${size} tcp option maxseg size set ${size}`;
  return `table ${NFT_TABLE} {\n${chain("clamp", [rule], "filter hook postrouting priority -150")}\n}\n`;
}

/**
 * firewalld accepts every translated connection, and any developer can declare any port of an agent as a backend. These
 * rules give a connection through a virtual address the verdict that a direct one would get.
 */
export function restrictHostBackends({ virtualRange }: Layout, open: readonly PortRange[]): string {
  const select = [
    'iifname "lo" accept',
    "ct state established, related accept",
    `${REQUESTED} ${virtualRange} goto open_ports`,
    `ct status dnat ${TO_VIRTUAL_PORT} goto open_ports`,
  ];
  const accept = open.map(
    ({ protocol, first, last }) => `${protocol} dport ${first === last ? first : `${first}-${last}`} accept`,
  );
  const chains = [
    chain("open_ports", [...accept, "meta l4proto icmp accept", "goto refuse"]),
    chain("host_backends", select, "filter hook input priority -5"),
  ];
  return `table ${NFT_TABLE} {\n${chains.join("\n")}\n}\n`;
}

/** See connection-reports.ts. The rules come before the choice of a backend, and before isolation. */
export function reportConnections({ range, virtualRange, subnet }: Layout): string {
  const report = (field: string) =>
    `ip ${field} != @reported add @reported { ip ${field} } log group ${PACKET_LOG_GROUP}`;
  const virtual = [`ip daddr ${virtualRange} ct state new ${report("daddr")}`];
  const direct = `ct state new ip saddr ${subnet} ip daddr ${range} ip daddr != ${subnet} ${REQUESTED} != ${virtualRange}`;
  const parts = [
    `set reported { type ipv4_addr; flags dynamic, timeout; timeout ${CONNECTION_REPORT_SECONDS}s; size ${REPORTED_ADDRESSES_MAX}; }`,
    chain("report_prerouting", virtual, "filter hook prerouting priority -120"),
    chain("report_output", virtual, "filter hook output priority -120"),
    chain("report_forward", [`${direct} ${report("saddr")}`], "filter hook forward priority -20"),
  ];
  return `table ${NFT_TABLE} {\n${parts.join("\n")}\n}\n`;
}

/** The commands that make the table set this mark (see guard.ts). */
export function setMark({ range }: Layout, mark: number): string {
  // No verdict: if a saved copy is loaded on top of the table, its rules come last and set the old mark.
  const statement = `meta mark set meta mark & ${hex(~MARK_MASK)} | ${hex(mark)}`;
  return [
    `flush set ${NFT_TABLE} current_mark`,
    `add element ${NFT_TABLE} current_mark { ${hex(mark)} }`,
    `flush chain ${NFT_TABLE} permit`,
    ...["saddr", "daddr"].map((field) => `add rule ${NFT_TABLE} permit ip ${field} ${range} ${statement}`),
    "",
  ].join("\n");
}

/** A command that fails unless the table sets this mark. */
export function requireMark(mark: number): string {
  return `delete element ${NFT_TABLE} current_mark { ${hex(mark)} }`;
}

function chain(name: string, rules: readonly string[], hook?: string): string {
  return [`chain ${name} {`, ...(hook === undefined ? [] : [`type ${hook}`]), ...rules, "}"].join("\n");
}

/** The backends of a virtual address or port are in consecutive slots, starting at 0. */
function sets({ subnet }: Layout): readonly string[] {
  const portKey = "ipv4_addr . inet_proto . inet_service";
  const { address, prefix } = parseSubnet(subnet);
  const own = Array.from({ length: 2 ** (32 - prefix) }, (_, i) => numberToIpv4(address + i));
  return [
    ...SIGNATURE,
    "set current_mark { type mark; }",
    "set peers { type ipv4_addr; }",
    "set cluster { type ipv4_addr; }",
    "set namespaced { type ipv4_addr; }",
    "set internal { type ipv4_addr; }",
    "set fenced_addresses { type ipv4_addr; }",
    "set fenced_prefixes { type ipv4_addr; }",
    "set fenced_ports { type ipv4_addr . inet_service; }",
    "set listings { type ipv4_addr . inet_service; }",
    "map backends { type ipv4_addr . classid : ipv4_addr; }",
    `set ports { type ${portKey}; }`,
    `map backend_addresses { type ${portKey} . classid : ipv4_addr; }`,
    `map backend_ports { type ${portKey} . classid : inet_service; }`,
    `set failed { type ipv4_addr . inet_service; flags dynamic, timeout; timeout ${FAILED_BACKEND_SECONDS}s; size ${FAILED_BACKENDS_MAX}; }`,
    `set hairpin { type ipv4_addr . ipv4_addr; elements = { ${own.map((each) => `${each} . ${each}`).join(", ")} }; }`,
    `ct timeout connecting { protocol tcp; l3proto ip; policy = { syn_sent: ${CONNECT_SECONDS_MAX} }; }`,
  ];
}

/** A slot in the syntax of its type, `classid`. */
export function slotKey(slot: number): string {
  return `0:${slot.toString(16)}`;
}

/**
 * The first NAT chains write a backend into the packet, where a rule can compare it with the failed ones. The last ones
 * turn it into a NAT binding. In between, portmap translates a backend that is a published port of this host.
 */
function translation({ range, virtualRange, subnet }: Layout): readonly string[] {
  const bind = [
    `${TO_VIRTUAL_PORT} dnat to ip daddr : th dport`,
    `${REQUESTED} ${virtualRange} ip daddr != ${virtualRange} dnat to ip daddr`,
  ];
  const fromContainers = [`ip saddr ${subnet} goto select`, 'iifname "tepui-*" goto select'];
  return [
    ...balancer("any", `ip daddr set ${REQUESTED} . ${SLOT} map @backends`),
    ...["tcp", "udp"].flatMap((protocol) =>
      balancer(
        protocol,
        `meta l4proto ${protocol} ip daddr set ${REQUESTED_PORT} . ${SLOT} map @backend_addresses ` +
          `${protocol} dport set ${REQUESTED_PORT} . ${SLOT} map @backend_ports`,
      ),
    ),
    chain("select", [
      `meta l4proto tcp ${REQUESTED_PORT} @ports ct timeout set "connecting" goto tcp_backend`,
      `meta l4proto udp ${REQUESTED_PORT} @ports goto udp_backend`,
      `ip daddr ${virtualRange} meta l4proto tcp ct timeout set "connecting"`,
      `ip daddr ${virtualRange} goto any_backend`,
    ]),
    chain("select_prerouting", fromContainers, "nat hook prerouting priority -110"),
    // A framework chooses the addresses outside the range, and must not capture the agent's connections to a master.
    chain("select_output", [`ip daddr ${virtualRange} goto select`], "nat hook output priority -110"),
    chain("bind_prerouting", bind, "nat hook prerouting priority -90"),
    chain("bind_output", bind, "nat hook output priority -90"),
    chain(
      "source_nat",
      [
        `ip saddr ${subnet} ip daddr != ${range} ip daddr != 224.0.0.0/4 oifname != "lo" masquerade`,
        // The response must return through the tunnel.
        `oifname "${VXLAN_DEVICE}" ip saddr != ${range} masquerade`,
        // A container that is its own backend would discard packets from its own address.
        "ct status dnat ip saddr . ip daddr @hairpin masquerade",
      ],
      "nat hook postrouting priority 100",
    ),
  ];
}

/**
 * Chooses a backend uniformly without knowing their number: finds the smallest power of 4 that covers the used slots,
 * then draws below it until a slot has a backend that has not failed. If all have failed, the last one drawn remains.
 * @param assign a statement that writes the slot's backend into the packet, and ends the rule if the slot is empty
 */
function balancer(name: string, assign: string): readonly string[] {
  const sizes = Array.from({ length: Math.log2(BACKENDS_MAX) / 2 }, (_, i) => BACKENDS_MAX / 4 ** i);
  const use = (slot: string) => `${SLOT} set ${slot} ${assign}`;
  const attempt = (slot: string) => `${use(slot)} ip daddr . th dport != @failed accept`;
  const draws = (size: number) =>
    Array.from({ length: BACKEND_DRAWS_MAX }, () => attempt(`numgen random mod ${size}`));
  const scan = Array.from({ length: BACKENDS_SCANNED_MAX }, (_, slot) => attempt(slotKey(slot)));
  return [
    chain(`${name}_backend`, [
      ...sizes.map((size) => `${use(slotKey(size / 4))} goto ${name}_of_${size}`),
      use(slotKey(0)),
    ]),
    ...sizes.map((size) => chain(`${name}_of_${size}`, [...draws(size), `goto ${name}_scan`])),
    chain(`${name}_scan`, scan),
  ];
}

/** Runs after the forward hook, so that connections that isolation drops do not count. */
function failureDetection({ virtualRange }: Layout): readonly string[] {
  const unestablished = ["ct status & (dnat | confirmed | assured) == dnat | confirmed goto connecting"];
  const fail = "update @failed { ct reply ip saddr . ct reply proto-src }";
  return [
    chain("watch_postrouting", unestablished, "filter hook postrouting priority 0"),
    // A packet on the loopback interface has passed the postrouting hook, and would look like a retransmission.
    chain("watch_input", ['iifname "lo" accept', ...unestablished], "filter hook input priority -10"),
    chain("connecting", [`${REQUESTED} ${virtualRange} goto detect`, `${TO_VIRTUAL_PORT} goto detect`]),
    chain("detect", [
      // The first SYN is not yet confirmed, so this is a retransmission.
      `tcp flags & (syn | ack) == syn ct status & seen-reply == 0 ${fail}`,
      `tcp flags & rst == rst ct direction reply ${fail}`,
    ]),
  ];
}

/** Applies after NAT, and to established connections too. */
function fences({ subnet }: Layout): readonly string[] {
  const mask = numberToIpv4(2 ** 32 - 2 ** (32 - parseSubnet(subnet).prefix));
  const containers = ["@fenced_addresses", `& ${mask} @fenced_prefixes`];
  return [
    chain("fence", [
      ...containers.map((set) => `ip daddr ${set} goto refuse`),
      // Its responses pass, because the client's acknowledgment then causes the client's reset.
      ...containers.map((set) => `ip saddr ${set} ct direction original goto refuse`),
      "meta l4proto { tcp, udp } ip daddr . th dport @fenced_ports goto refuse",
    ]),
    chain("refuse", ["tcp flags & rst == rst accept", "meta l4proto tcp reject with tcp reset", "reject"]),
  ];
}

/** Accepts the tunnel's packets only from peers. */
function tunnel({ range, subnet, encryption }: Layout): readonly string[] {
  const fromWireguard = [
    `iifname "${WIREGUARD_DEVICE}" ip daddr ${tunnelAddressOf(subnet)} ${IS_VXLAN} notrack accept`,
    `iifname "${WIREGUARD_DEVICE}" drop`,
  ];
  return [
    chain(
      "sources",
      [
        `ip saddr ${range} ${IS_SPOOFED} drop`,
        ...(isAtLeast(encryption, "accepting") ? fromWireguard : []),
        `${IS_VXLAN} goto from_peers`,
      ],
      "filter hook prerouting priority -300",
    ),
    chain("from_peers", [
      `fib daddr type local ${isAtLeast(encryption, "on") ? "" : "ip saddr != @peers "}drop`,
      // A container's packet to a peer would be masqueraded, and the peer would then trust it.
      'iifname "veth*" drop',
      'iifname "tepui-*" drop',
      "fib daddr type local notrack",
    ]),
    // After NAT, and before routing.
    chain("permit", [], "filter hook prerouting priority 100"),
    // The inner packet is tracked. Tracking the outer one too would cost throughput and a second table entry.
    chain("tunnel_output", [`${IS_VXLAN} notrack`], "filter hook output priority -300"),
  ];
}

function filter({ range, virtualRange }: Layout): readonly string[] {
  // A virtual address that is still the destination has no backend.
  const reject = [
    `ip daddr ${virtualRange} meta l4proto tcp reject with tcp reset`,
    `ip daddr ${virtualRange} reject`,
  ];
  return [
    chain("filter_output", ["jump fence", ...reject], "filter hook output priority -10"),
    chain(
      "filter_input",
      [
        REJECT_LISTINGS,
        `ip saddr @internal ip daddr != ${range} ct state new reject`,
        // Tells the iptables chain of data-path.ts to leave the connection to the host's rules.
        `ct state new ${TO_VIRTUAL_PORT} meta mark set meta mark & ${hex(~MARK_MASK)}`,
      ],
      "filter hook input priority -20",
    ),
    chain(
      "filter_forward",
      [
        "jump fence",
        // A route out of the network may have a smaller MTU than the tunnel, and may return no ICMP errors.
        `tcp flags & syn == syn ip saddr ${range} tcp option maxseg size set rt mtu`,
        "ct state established, related accept",
        ...reject,
        `ip daddr ${range} goto admit`,
        "ip saddr @internal reject",
        REJECT_LISTINGS,
        // The default bridge, except for its published ports.
        'ip saddr @namespaced oifname "tepui-*" ct status & dnat == 0 drop',
      ],
      "filter hook forward priority -10",
    ),
  ];
}

/** The agent of the container that opens a connection enforces isolation, in the chain `shared` (see elements.ts). */
function isolation({ range, virtualRange, subnet }: Layout): readonly string[] {
  // The first two addresses of an agent's subnet are its host's.
  const containerBits = numberToIpv4(2 ** (32 - parseSubnet(subnet).prefix) - 2);
  return [
    chain("admit", [
      // No container has the address, as after a reboot, so no other kernel would tell the client.
      `ip saddr ${range} ip daddr ${subnet} oifname "${VXLAN_DEVICE}" ${RESET_OLD}`,
      "ct state invalid drop",
      `iifname "${VXLAN_DEVICE}" accept`,
      `${REQUESTED} ${virtualRange} goto isolate`,
      `${TO_VIRTUAL_PORT} goto isolate`,
      // Published ports are open to everyone.
      "ct status dnat accept",
      `ip saddr ${subnet} goto isolate`,
      "drop",
    ]),
    chain("isolate", [
      "ip saddr @cluster ip daddr @cluster accept",
      // Containers on the default bridge can use the virtual addresses of the network `cluster`.
      `ip saddr != ${subnet} ip daddr @cluster accept`,
      "jump shared",
      // Another network's container has taken the address. A connection from a host recovers with the host's next packet.
      `ip daddr & ${containerBits} != 0.0.0.0 ${RESET_OLD}`,
      // Not a rejection: the destination may be so new that only the retransmission finds it in a set.
      "drop",
    ]),
    chain("shared", []),
  ];
}
