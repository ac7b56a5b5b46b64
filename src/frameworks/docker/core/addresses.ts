// Assigns the addresses of networks that have a subnet. As in Docker, only an active container holds one, so Compose can
// create a container's replacement while it runs.
import { cidrOf, numberToIpv4 } from "../../../kernel/cidr.ts";
import type { Endpoint, Subnet } from "../model.ts";
import type { Refusal, Tracked } from "./model.ts";

/** @param isActive whether another container holds its addresses */
export function assignAddresses(
  id: string,
  endpoints: readonly Endpoint[],
  namespace: () => readonly Tracked[],
  isActive: (container: Tracked) => boolean,
): readonly Endpoint[] | Refusal {
  if (endpoints.every(({ subnet }) => subnet === undefined)) return endpoints;
  const others = namespace().filter((each) => each.id !== id);
  const assigned: Endpoint[] = [];
  for (const endpoint of endpoints) {
    const members = (containers: readonly Tracked[]) =>
      containers.flatMap((each) =>
        each.endpoints.filter(({ networkId }) => networkId === endpoint.networkId),
      );
    const held = members(others.filter(isActive)).map(({ address }) => address);
    const result = assign(endpoint, new Set(held), new Set(members(others).map(requestedAddress)));
    if ("message" in result) return result;
    assigned.push(result);
  }
  return assigned;
}

function requestedAddress({ settings }: Endpoint): string | undefined {
  return settings.IPAMConfig?.IPv4Address;
}

/** Unlike Docker, it leaves the static addresses of stopped containers free. */
function assign(
  endpoint: Endpoint,
  held: ReadonlySet<string | undefined>,
  requested: ReadonlySet<string | undefined>,
): Endpoint | Refusal {
  const { subnet, name } = endpoint;
  if (subnet === undefined) return endpoint;
  const reserved = [subnet.gateway, ...Object.values(subnet.auxiliary ?? {})];
  const isFree = (address: string) => !held.has(address) && !reserved.includes(address);
  const fixed = requestedAddress(endpoint);
  if (fixed !== undefined)
    return isFree(fixed)
      ? { ...endpoint, address: fixed }
      : { status: 403, message: "Address already in use" };
  if (endpoint.address !== undefined && isFree(endpoint.address)) return endpoint;
  for (const address of hostsOf(subnet))
    if (isFree(address) && !requested.has(address)) return { ...endpoint, address };
  return { status: 500, message: `no available IPv4 addresses on this network's address pools: ${name}` };
}

function* hostsOf({ cidr, range = cidr }: Subnet): Generator<string> {
  const [whole, part] = [cidrOf(cidr), cidrOf(range)];
  const end = Math.min(part.start + part.size, whole.start + whole.size - 1);
  for (let at = Math.max(part.start, whole.start + 1); at < end; at++) yield numberToIpv4(at);
}
