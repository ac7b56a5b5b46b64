// A model of netfilter's filter chains, and what they do with the first packet of a connection. ufw and firewalld
// translate their settings into these chains, so one evaluation covers all four tools.
import { BlockList } from "node:net";
import { ipVersionOf } from "../../kernel/address.ts";

/** Null fields are unknown. */
export interface Packet {
  readonly family: 4 | 6;
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  readonly source: string | null;
  readonly destination: string | null;
  readonly device: string | null;
}

/** Null if the result depends on an unknown field or on a match that is not modeled. */
export type Match = boolean | null;

export type Action =
  | { readonly kind: "accept" | "drop" | "return" }
  | { readonly kind: "jump" | "goto"; readonly chain: string };

export interface Rule {
  readonly conditions: readonly ((packet: Packet) => Match)[];
  readonly action: Action;
}

/** A packet must pass all base chains of its hook. */
export interface BaseChain {
  /** An iptables command, or the family and name of an nftables table. */
  readonly table: string;
  readonly name: string;
  readonly hook: "input" | "forward";
  readonly family: 4 | 6 | null;
  readonly policy: "accept" | "drop";
  /** All chains of the table. */
  readonly chains: ReadonlyMap<string, readonly Rule[]>;
}

export interface Verdict {
  readonly kind: "accepted" | "blocked" | "conditional";
  /** The chains that the packet may traverse, in order. */
  readonly path: readonly string[];
}

type Outcomes = ReadonlySet<"accept" | "drop" | "return">;

/** Follows both branches of each rule that may or may not match. */
export function evaluate({ name, family, policy, chains }: BaseChain, packet: Packet): Verdict {
  if (family !== null && family !== packet.family) return { kind: "accepted", path: [] };
  const visited = new Map<string, Outcomes>();
  function traverse(chain: string): Outcomes {
    const known = visited.get(chain);
    if (known !== undefined) return known;
    const outcomes = new Set<"accept" | "drop" | "return">();
    visited.set(chain, outcomes);
    for (const { conditions, action } of chains.get(chain) ?? []) {
      const matches = conditions.map((condition) => condition(packet));
      if (matches.includes(false)) continue;
      const results = new Set("chain" in action ? traverse(action.chain) : [action.kind]);
      const continues = action.kind === "jump" && results.delete("return");
      for (const result of results) outcomes.add(result);
      if (!continues && !matches.includes(null)) return outcomes;
    }
    return outcomes.add("return");
  }
  const results = new Set([...traverse(name)].map((each) => (each === "return" ? policy : each)));
  const kind = results.size > 1 ? "conditional" : results.has("drop") ? "blocked" : "accepted";
  return { kind, path: [...visited.keys()] };
}

export function negateIf(isNegated: boolean, match: Match): Match {
  return match === null ? null : match !== isNegated;
}

export function anyMatch(matches: readonly Match[]): Match {
  return matches.includes(true) ? true : matches.includes(null) ? null : false;
}

/** @param subnet an address, with or without a prefix length */
export function matchSubnet(address: string | null, subnet: string): Match {
  const [network = "", prefix] = subnet.split("/");
  const version = ipVersionOf(network);
  if (version === null || (prefix !== undefined && !/^\d+$/.test(prefix))) return null;
  // Packets from other machines never have loopback or multicast addresses.
  if (address === null) return /^(127\.|22[4-9]\.|23\d\.|::1$|ff)/.test(network) ? false : null;
  const list = new BlockList();
  list.addSubnet(network, Number(prefix ?? (version === 4 ? 32 : 128)), `ipv${version}`);
  return list.check(address, address.includes(":") ? "ipv6" : "ipv4");
}

/** @param pattern may end with the wildcard of iptables (+) or nftables (*) */
export function matchDevice(device: string | null, pattern: string): Match {
  if (device === null) return pattern === "lo" || pattern.startsWith("tepui-") ? false : null;
  return /[+*]$/.test(pattern) ? device.startsWith(pattern.slice(0, -1)) : device === pattern;
}
