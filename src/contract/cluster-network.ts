// The cluster network's contract: the labels with which frameworks use it, its DNS names, and the frames between the
// leader and the agents. All addresses are IPv4 in dotted form, and all ranges are in CIDR form.
import { ipVersionOf } from "../kernel/address.ts";
import { isSpecialUse } from "../kernel/cidr.ts";
import type { EncryptionConfig, EncryptionReport } from "../kernel/network/encryption-stages.ts";
import { CLUSTER_NETWORK, VIP_DOMAIN } from "../kernel/network-names.ts";

export { CLUSTER_NETWORK, NETWORK_ATTRIBUTE, VIP_DOMAIN } from "../kernel/network-names.ts";

/** NetworkInfo label, repeatable: the task is a backend of this name's virtual address, on all ports, while ready. */
export const SERVICE_LABEL = "tepui.service";
/** NetworkInfo label: a name whose virtual address leads to the newest task that has it, whether that is ready or not. */
export const MEMBER_LABEL = "tepui.member";
/** NetworkInfo label, repeatable: a name that resolves to the container's address for members of that network. */
export const ALIAS_LABEL = "tepui.alias";
/** NetworkInfo label, repeatable: with `db=postgres`, this container resolves `db` as the network's alias `postgres`. */
export const LINK_LABEL = "tepui.link";
/** NetworkInfo label: a container that has it with the value `true` on all its networks reaches nothing beyond them. */
export const INTERNAL_LABEL = "tepui.internal";
/** NetworkInfo label: an address such as `172.20.0.5/24`, at which the members with an address in that subnet reach the container. */
export const ADDRESS_LABEL = "tepui.address";
/** NetworkInfo label: the suffix, such as `shop`, under which the container looks up short service names. */
export const SCOPE_LABEL = "tepui.scope";
/** NetworkInfo label: a suffix of the scope, such as `pr-7.shop`. The container looks up no short name above it. */
export const TOP_SCOPE_LABEL = "tepui.top-scope";
/** Marathon's labels `VIP_0`, `VIP_1` and so on, on the ports of a DiscoveryInfo. */
export const VIP_LABEL_PREFIX = "VIP_";

/** The UDP port of an encrypted network. WireGuard's usual one is left to the host's own tunnels. */
export const WIREGUARD_PORT = 7453;

export const DNS_DOMAIN_DEFAULT = "mesos";
/** Service names are `NAME.svc.DOMAIN`, where the domain is the masters' DNS domain. */
export const SERVICE_SUBDOMAIN = "svc";

const DNS_LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/;
/** Leaves room for the suffix within the 253 characters of a DNS name. */
const NAME_LENGTH_MAX = 200;

/** Whether the text is valid as a service name, alias or scope. Case does not matter. */
export function isDnsName(text: string): boolean {
  const labels = text.toLowerCase().split(".");
  return text.length <= NAME_LENGTH_MAX && labels.every((label) => DNS_LABEL.test(label));
}

/** Whether the text is valid as the value of LINK_LABEL. */
export function isLink(text: string): boolean {
  const names = text.split("=");
  return names.length === 2 && names.every(isDnsName);
}

/** Whether the text is valid as the value of ADDRESS_LABEL. */
export function isStaticAddress(text: string): boolean {
  const [, address = ""] = /^([\d.]+)\/(?:[89]|[12]\d|30)$/.exec(text) ?? [];
  return ipVersionOf(address) === 4 && !isSpecialUse(address);
}

/** `cluster`, or a namespace's own, such as `shop/cluster`. */
export function isDefaultNetwork(name: string): boolean {
  return name.split("/").at(-1) === CLUSTER_NETWORK;
}

/** Where a container's short names resolve. */
export interface NameScope {
  /** See SCOPE_LABEL. */
  readonly scope: string | null;
  /** See TOP_SCOPE_LABEL. */
  readonly topScope?: string;
}

/** The search domains of a container, most specific first: `a.b` gives `a.b.svc.D`, `b.svc.D` and `svc.D`. */
export function searchDomains({ scope, topScope }: NameScope, domain: string): readonly string[] {
  const labels = [...(scope === null ? [] : scope.toLowerCase().split(".")), SERVICE_SUBDOMAIN];
  const domains = labels.map((_, at) => [...labels.slice(at), domain].join("."));
  const top = domains.indexOf(`${topScope}.${SERVICE_SUBDOMAIN}.${domain}`);
  return top < 0 ? domains : domains.slice(0, top + 1);
}

/** The DNS name of a virtual address, without a trailing dot; null if its name is the address itself. */
export function dnsNameOf(name: string, domain: string): string | null {
  if (name.endsWith(`.${SERVICE_SUBDOMAIN}`)) return `${name}.${domain}`;
  return name.endsWith(`.${VIP_DOMAIN}`) ? name.slice(name.indexOf("/") + 1) : null;
}

/** A container's membership of `cluster` or a named network. */
export interface NetworkMembership {
  /** The network. */
  readonly name: string;
  /** Names that resolve to the container for the network's members. */
  readonly aliases: readonly string[];
  /** With `db=postgres`, this container resolves `db` as the alias `postgres`. */
  readonly links?: readonly string[];
  /** A container whose memberships are all internal reaches nothing beyond its networks. */
  readonly isInternal?: boolean;
  /** See ADDRESS_LABEL. */
  readonly address?: string;
}

/** What an agent reports about itself, in `register` and in `network-status` frames. */
export interface AgentNetworkStatus {
  /** Why the agent cannot join, as a sentence for the operator; null if it can. */
  readonly problem: string | null;
  /** The address at which the agent receives VXLAN packets; null if there is a problem. */
  readonly address: string | null;
  /**
   * The NetworkInfo names that the agent serves itself: its CNI configurations and built-in bridges. The master checks
   * every other name against the named networks before a launch, so the agent need not know them.
   */
  readonly localNetworks: readonly string[];
  /** Absent if the agent's settings rule out the network. */
  readonly encryption?: EncryptionReport;
}

/** Reports a change of the status. Sent only after a `network-config` frame, which shows that the master accepts it. */
export interface NetworkStatusFrame {
  readonly kind: "network-status";
  readonly status: AgentNetworkStatus;
}

/** Sent in response to `register` and to each `network-status`, before any new launch that needs it. */
export interface NetworkConfigFrame {
  readonly kind: "network-config";
  /** Null if the network is turned off. */
  readonly config: NetworkConfig | null;
  /** The leader accepts `network-watch` frames. That of release 0.16 does not. */
  readonly takesWatches?: true;
}

export interface NetworkConfig {
  /** The range of all container addresses. */
  readonly range: string;
  /** The range from which virtual addresses are assigned. A `VIP_n` label can name an address outside it. */
  readonly virtualRange: string;
  /** The agent's part of `range`. Null if it has never been able to join, or if the range is exhausted. */
  readonly subnet: string | null;
  /** The masters' DNS domain, such as `mesos`. Set even if the masters serve no DNS. */
  readonly domain: string;
  /** Absent if encryption has never been turned on. */
  readonly encryption?: EncryptionConfig;
}

/**
 * Changes to the agent's table, in order. Only agents with a subnet and no problem receive them. The leader sends
 * only barriers in this frame; the agent derives the changes from `network-table` frames.
 */
export interface NetworkChangesFrame {
  readonly kind: "network-changes";
  readonly changes: readonly NetworkChange[];
  /** Asks for a `network-applied` frame; `changes` is then empty. */
  readonly barrier?: number;
}

/** The changes up to the frame with this barrier are in effect. */
export interface NetworkAppliedFrame {
  readonly kind: "network-applied";
  readonly barrier: number;
}

export const NETWORK_CHANGES_PER_FRAME_MAX = 200;

/** Each row replaces the row of the same kind and key. Removing an unknown row is not an error. */
export type NetworkChange =
  /** Keyed by subnet; includes the receiving agent. `address` is the agent's VXLAN endpoint; null removes the row. */
  | {
      readonly kind: "peer";
      readonly subnet: string;
      readonly address: string | null;
      readonly publicKey?: string;
    }
  /** Keyed by name: `db.shop.svc`, `db.marathon.l4lb.thisdcos.directory` or `1.2.3.4`. See `dnsNameOf`. */
  | { readonly kind: "virtual-address"; readonly name: string; readonly value: VirtualAddress | null }
  /** Keyed by container address. */
  | { readonly kind: "member"; readonly address: string; readonly value: Member | null }
  | { readonly kind: "fence"; readonly id: string; readonly value: FencedTargets | null };

/** Where tasks that were declared gone may still run. Agents reset the connections to them. */
export interface FencedTargets {
  /** Container addresses. One that a member has is not fenced. */
  readonly addresses: readonly string[];
  /** Of a removed agent. It is not fenced while a peer has it. */
  readonly subnet: string | null;
  /** The agent's addresses, and the inclusive ranges of the host ports on them. */
  readonly hosts: readonly string[];
  readonly ports: readonly { readonly begin: number; readonly end: number }[];
  /** When it was raised, in cluster time. */
  readonly at?: number;
}

export interface VirtualAddress {
  readonly address: string;
  /** The container addresses that receive connections to any port, which is not translated. Ready tasks only. */
  readonly backends: readonly string[];
  /** The ports from `VIP_n` labels, or the declared ones, that have a backend. They take precedence over `backends`. */
  readonly ports: readonly VirtualPort[];
  /**
   * Present while backends are being removed. An agent that does not watch the virtual address learns of the removal of only
   * the backends with these addresses in time, so it uses no others.
   */
  readonly stable?: readonly string[];
  /** Its name resolves only in this namespace, and for containers that share a network with a backend. */
  readonly namespace?: string;
}

/** A port of a virtual address, and the backends that receive its connections. */
export interface VirtualPort {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  /** Container addresses and ports, or for tasks outside the cluster network, agent addresses and host ports. */
  readonly backends: readonly { readonly address: string; readonly port: number }[];
}

/**
 * A container on the cluster network, from the first status update that has its address until it terminates. Its own
 * agent knows it earlier, so isolation is enforced by the agent of the container that opens a connection.
 */
export interface Member {
  /** Includes `cluster` if the container has joined it. Aliases are in lower case. */
  readonly networks: readonly NetworkMembership[];
  /** The id of a container whose networks have changed since its launch. For its agent, `networks` then replaces them. */
  readonly changedContainer?: string;
  readonly isReady: boolean;
  /** The container is older than its namespace. `networks` has both its original networks and the namespace's. */
  readonly adoptedBy?: string;
}
