// Translates the rules of a NetworkPolicy into nftables matches. Only numbers reach the result, and no text of a user.
import { ipv4ToNumber, numberToIpv4 } from "../../../../kernel/cidr.ts";
import { matchesLabels } from "../../client/label-selectors.ts";
import type { Direction, Endpoint, Labels, NetworkPolicy, PolicyPeer, PolicyPort } from "./objects.ts";
import { merge, type Range, rangeOfCidr, subtract } from "./ranges.ts";

/** What a policy can refer to. */
export interface Peers {
  readonly endpoints: readonly Endpoint[];
  /** By name. */
  readonly namespaces: ReadonlyMap<string, Labels>;
}

const PROTOCOLS = ["TCP", "UDP", "SCTP"] as const;
const ALL_PORTS: Range = [0, 65_535];
const MATCH_ALL = [""];

/**
 * The policy allows a packet that has any of these matches.
 * @param selected the node's pods to which the policy applies
 */
export function matchesOf(
  { metadata, spec }: NetworkPolicy,
  direction: Direction,
  selected: readonly Endpoint[],
  peers: Peers,
): readonly string[] {
  const [rules = [], field] = direction === "Ingress" ? [spec.ingress, "saddr"] : [spec.egress, "daddr"];
  return rules.flatMap(({ from, to, ports = [] }) => {
    const listed = from ?? to ?? [];
    const addresses = listed.flatMap((peer) => addressesOf(peer, metadata.namespace, peers));
    const byPeer = listed.length === 0 ? MATCH_ALL : inSet(`ip ${field}`, format(addresses, numberToIpv4));
    // Resolving a port's name for all pods of the cluster would make the rules large, and change them with each pod.
    const destinations = () => {
      if (direction === "Ingress") return selected;
      return listed.length === 0 ? peers.endpoints : within(addresses, peers.endpoints);
    };
    const byPort = ports.length === 0 ? MATCH_ALL : portMatches(ports, destinations);
    return byPeer.flatMap((peer) => byPort.map((port) => `${peer} ${port}`.trim()));
  });
}

/** No match if there are no elements, because nft has no syntax for an empty set. */
export function inSet(expression: string, elements: readonly string[]): readonly string[] {
  return elements.length === 0 ? [] : [`${expression} { ${[...new Set(elements)].join(", ")} }`];
}

function addressesOf(peer: PolicyPeer, ownNamespace: string | undefined, peers: Peers): readonly Range[] {
  const { ipBlock, podSelector, namespaceSelector } = peer;
  if (ipBlock !== undefined) {
    const { cidr, except = [] } = ipBlock;
    const isIpv6 = [cidr, ...except].some((each) => each.includes(":"));
    return isIpv6 ? [] : subtract(rangeOfCidr(cidr), except.map(rangeOfCidr));
  }
  // A peer of a kind that a later Kubernetes has added allows nothing.
  if (podSelector === undefined && namespaceSelector === undefined) return [];
  const isInNamespace = (namespace = "") => {
    if (namespaceSelector === undefined) return namespace === ownNamespace;
    const labels = peers.namespaces.get(namespace);
    return labels !== undefined && matchesLabels(namespaceSelector, labels);
  };
  return peers.endpoints
    .filter(({ namespace, labels }) => isInNamespace(namespace) && matchesLabels(podSelector, labels))
    .map(({ address }) => [ipv4ToNumber(address), ipv4ToNumber(address)]);
}

function within(ranges: readonly Range[], endpoints: readonly Endpoint[]): readonly Endpoint[] {
  const merged = merge(ranges);
  return endpoints.filter(({ address }) => {
    const value = ipv4ToNumber(address);
    return merged.some(([first, last]) => first <= value && value <= last);
  });
}

function portMatches(all: readonly PolicyPort[], destinations: () => readonly Endpoint[]): readonly string[] {
  return PROTOCOLS.flatMap((protocol) => {
    const ports = all.filter((each) => each.protocol === protocol);
    const numbers = ports.flatMap(({ port, endPort }): readonly Range[] => {
      if (typeof port === "string") return [];
      return [port === undefined ? ALL_PORTS : [port, endPort ?? port]];
    });
    const names = new Set(ports.flatMap(({ port }) => (typeof port === "string" ? port : [])));
    const named = (names.size === 0 ? [] : destinations()).flatMap(({ address, ports: declared }) =>
      declared
        .filter((each) => each.protocol === protocol && names.has(each.name ?? ""))
        .map(({ containerPort }) => `${address} . ${containerPort}`),
    );
    const port = `${protocol.toLowerCase()} dport`;
    return [...inSet(port, format(numbers, String)), ...inSet(`ip daddr . ${port}`, named)];
  });
}

function format(ranges: readonly Range[], text: (value: number) => string): readonly string[] {
  return merge(ranges).map(([first, last]) =>
    first === last ? text(first) : `${text(first)}-${text(last)}`,
  );
}
