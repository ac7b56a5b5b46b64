// The addresses and ports of tasks that were declared gone, without those that a later task or agent has.
import { FENCED_PORTS_MAX } from "./limits.ts";
import type { NetworkTable } from "./table.ts";

export interface Fenced {
  readonly addresses: ReadonlySet<string>;
  readonly subnets: ReadonlySet<string>;
  /** As `ADDRESS . PORT`. */
  readonly ports: ReadonlySet<string>;
}

export function fencedIn({ fences, members, localMembers, peers }: NetworkTable): Fenced {
  const all = [...fences.values()];
  const isFree = (address: string) => !members.has(address) && !localMembers.has(address);
  return {
    addresses: new Set(all.flatMap(({ addresses }) => addresses.filter(isFree))),
    subnets: new Set(all.flatMap(({ subnet }) => (subnet === null || peers.has(subnet) ? [] : [subnet]))),
    ports: portsIn(fences),
  };
}

/** Newest first, because the set is bounded. */
function portsIn(fences: NetworkTable["fences"]): ReadonlySet<string> {
  const keys = new Set<string>();
  const oldestFirst = [...fences.values()].sort((a, b) => (a.at ?? 0) - (b.at ?? 0));
  for (const { hosts, ports } of oldestFirst.reverse())
    for (const { begin, end } of ports)
      for (let port = begin; port <= Math.min(end, 65_535) && keys.size < FENCED_PORTS_MAX; port++)
        for (const host of hosts) keys.add(`${host} . ${port}`);
  return keys;
}
