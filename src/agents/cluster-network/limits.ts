// Names, limits and timeouts of the cluster network on an agent. Units are in the names.

/** All agents of a cluster must agree on the UDP port and the network identifier. */
export const VXLAN_PORT = 4789;
export const VXLAN_ID = 7453;
export const VXLAN_DEVICE = "tepui-vxlan";
/** The outer IPv4, UDP and VXLAN headers, and the inner Ethernet header. */
export const VXLAN_OVERHEAD_BYTES = 50;
export const WIREGUARD_DEVICE = "tepui-wg";
/** The outer IPv4 and UDP headers, and WireGuard's header and authentication tag. */
export const WIREGUARD_OVERHEAD_BYTES = 60;
/** WireGuard pads a packet to a multiple of this size. */
export const WIREGUARD_PADDING_BYTES = 16;
/** Keepalives start a handshake without traffic, and keep NAT bindings. */
export const WIREGUARD_KEEPALIVE_SECONDS = 25;
export const WIREGUARD_DUMP_BYTES_MAX = 16 * 1024 * 1024;
/** The peers in one `wg set` command. Linux allows at least 128 KiB of arguments. */
export const WIREGUARD_PEERS_PER_COMMAND_MAX = 500;
/** How often the agent looks for a handshake that is missing. */
export const HANDSHAKE_POLL_MS = 1_000;
/**
 * Identifies the route that discards clear text. The VXLAN device's route has the metric 0, and takes precedence.
 * A Kubernetes node flushes all routes with the metric 7453.
 */
export const BLACKHOLE_METRIC = 7454;
export const NFT_TABLE = "ip tepui";
/** The first of the four priorities of the routing rules. */
export const GUARD_PRIORITY = 74;
/** The bits of a packet's mark that the table sets, and the lowest of them. kube-proxy and portmap use lower ones. */
export const MARK_MASK = 0xfff0_0000;
export const MARK_STEP = 0x10_0000;
/** Debian 11 has this version, and Ubuntu 22.04 has 1.0.2. */
export const NFT_VERSION_MIN = "0.9.8";

/** Backends of one virtual address or port that receive connections; further ones are ignored. A power of 4. */
export const BACKENDS_MAX = 4096;
/** Random draws per connection. Each finds a backend with a probability above 1/4. */
export const BACKEND_DRAWS_MAX = 32;
/** After the draws, this many backends are tried in order, so that a small service always uses its last good one. */
export const BACKENDS_SCANNED_MAX = 16;
/** How long a backend gets no new connections after a connection attempt has failed. */
export const FAILED_BACKEND_SECONDS = 10;
export const FAILED_BACKENDS_MAX = 65_535;
/** An unanswered connection attempt is then forgotten, so that its next SYN goes to another backend. */
export const CONNECT_SECONDS_MAX = 2;
/** The time between a kill request and the stop signal, in which all agents remove the task from their backends. */
export const BACKEND_REMOVAL_MS = 1_000;
/** The removed containers of other agents whose networks an agent remembers, to notice when an address is reused. */
export const REMOVED_MEMBERS_MAX = 65_536;
/** An agent that leaves the cluster waits this often, and this long, for its containers' links to disappear. */
export const REMOVAL_ATTEMPTS_MAX = 10;
export const REMOVAL_RETRY_MS = 300;
/** The journal is compacted when the appended changes exceed both this size and the size of its snapshot. */
export const JOURNAL_APPENDED_BYTES_MIN = 1024 * 1024;
/** The host ports of tasks that were declared gone. Those of the oldest fences are left out. */
export const FENCED_PORTS_MAX = 65_536;
/** Enough for about 400,000 connections. */
export const FLOW_DUMP_BYTES_MAX = 64 * 1024 * 1024;
/** A list of connections saves one process for each deletion, so a few deletions do not justify a long one. */
export const FLOW_DUMP_BYTES_PER_DELETION = 512 * 1024;
/** The sockets in one filter of `ss`, whose size the kernel limits. */
export const SOCKETS_PER_ABORT_MAX = 200;

/** How long a launch waits for the table to have its member's address. */
export const MEMBER_ADDRESS_WAIT_MS_MAX = 10_000;
export const MEMBER_ADDRESS_POLL_MS = 50;

/** The NFLOG group of the reports of connections. */
export const PACKET_LOG_GROUP = 7453;
/** The kernel reports each virtual address and container that is in use this often. */
export const CONNECTION_REPORT_SECONDS = 10;
export const REPORTED_ADDRESSES_MAX = 65_535;
/** An agent stops watching a virtual address or a default network that has had no new connection for this long. */
export const WATCH_UNUSED_MS_MAX = 600_000;
/** If no leader confirms a watch, the agent then uses all the backends that it knows. It is longer than a failover. */
export const WATCH_CONFIRMATION_MS_MAX = 30_000;

/** The addresses that an agent's subnet has for containers. */
export const SUBNET_ADDRESSES = 253;
/** How long a launch waits for an address that is in quarantine. */
export const QUARANTINE_WAIT_MS_MAX = 90_000;
export const QUARANTINE_POLL_MS = 500;
