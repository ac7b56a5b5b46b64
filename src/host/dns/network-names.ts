// Resolves service names, short names and aliases from the agent's table of the cluster network, without the masters.
// The result depends on the container that asks, because some clients, such as nginx, ignore search domains.

import type { NetworkTable } from "../../agents/cluster-network/table.ts";
import {
  isDefaultNetwork,
  type NameScope,
  type NetworkMembership,
  SERVICE_SUBDOMAIN,
  searchDomains,
  VIP_DOMAIN,
  type VirtualAddress,
} from "../../contract/cluster-network.ts";
import { isLoopback } from "../net/host-ip.ts";

export interface NameLookup {
  /** Empty if the name does not exist. */
  readonly addresses: readonly string[];
  /**
   * A public name with the same spelling takes precedence. Otherwise the owner of the service `/com/example` would
   * receive every container's requests to example.com.
   */
  readonly isFallback?: true;
}

/** See `lookUpNetworkName`. */
export interface NameQuery {
  readonly name: string;
  readonly client: string;
}

/** All that a response needs from the table. */
export interface ClientLookup {
  readonly found: NameLookup | null;
  /** Queries to public name servers could carry data out of the client's internal network. */
  readonly isInternal: boolean;
}

export function lookUpForClient(table: NetworkTable, { name, client }: NameQuery): ClientLookup {
  return { found: lookUpNetworkName(table, name, client), isInternal: table.isInternal(client) };
}

/**
 * @param name in lower case, without a trailing dot
 * @param client the address that the query came from
 * @returns null if another server must resolve the name
 */
export function lookUpNetworkName(table: NetworkTable, name: string, client: string): NameLookup | null {
  if (table.config === null) return null;
  const { domain } = table.config;
  const member = table.localMembers.get(client);
  const isAbsolute = name.endsWith(`.${SERVICE_SUBDOMAIN}.${domain}`) || name.endsWith(`.${VIP_DOMAIN}`);
  if (member === undefined) {
    const addresses = isAbsolute ? virtualAddressOf(table, name, client, domain) : [];
    return addresses.length === 0 ? null : { addresses };
  }
  const search = searchDomains(member, domain);
  if (!isAbsolute) return lookUpShortName(table, name, client, member, domain);
  // The resolver tries search domains before the bare name, and an alias must not lose to an unrelated service.
  const suffix = `.${search[0]}`;
  const aliased = name.endsWith(suffix) ? aliasOf(table, name.slice(0, -suffix.length), client) : null;
  // The table has every service, so a search domain never makes a lookup wait for the masters.
  return { addresses: aliased?.addresses ?? virtualAddressOf(table, name, client, domain) };
}

function lookUpShortName(
  table: NetworkTable,
  name: string,
  client: string,
  member: NameScope,
  domain: string,
): NameLookup | null {
  const aliased = aliasOf(table, name, client);
  if (aliased !== null) return aliased;
  const ownGroup = searchDomains({ scope: member.scope }, domain).at(-2);
  for (const suffix of searchDomains(member, domain)) {
    const fullName = `${name}.${suffix}`;
    const addresses = virtualAddressOf(table, fullName, client, domain);
    if (addresses.length === 0) continue;
    const isTrusted = !name.includes(".") || (ownGroup !== undefined && fullName.endsWith(`.${ownGroup}`));
    return isTrusted ? { addresses } : { addresses, isFallback: true };
  }
  return null;
}

function virtualAddressOf(
  table: NetworkTable,
  fullName: string,
  client: string,
  domain: string,
): readonly string[] {
  const key = fullName.endsWith(`.${VIP_DOMAIN}`) ? fullName : fullName.slice(0, -domain.length - 1);
  const namespace = table.namespaceOf(client);
  const own = namespace === undefined ? undefined : table.virtualAddresses.get(`${namespace}/${key}`);
  const found = own ?? table.virtualAddresses.get(key);
  return found !== undefined && isVisible(table, found, client) ? [found.address] : [];
}

/** A loopback client is on the host network, which reaches every container. */
function isVisible(table: NetworkTable, { namespace, backends }: VirtualAddress, client: string): boolean {
  if (namespace === undefined || namespace === table.namespaceOf(client)) return true;
  if (!table.localMembers.has(client)) return isLoopback(client);
  return table
    .networksOf(client)
    .some(({ name }) => backends.some((each) => table.addressesIn(name).has(each)));
}

/** Named networks come first, because every task may join `cluster`. Ready containers are preferred. */
function aliasOf(table: NetworkTable, alias: string, client: string): NameLookup | null {
  const networks = table.networksOf(client);
  const named = networks.filter(({ name }) => !isDefaultNetwork(name));
  const addressesIn = ({ name, links = [] }: NetworkMembership) =>
    table.addressesIn(name, links.find((link) => link.startsWith(`${alias}=`))?.split("=")[1] ?? alias);
  const network = [...named, ...networks].find((each) => addressesIn(each).size > 0);
  if (network === undefined) return null;
  const all = [...addressesIn(network)];
  const ready = all.filter((address) => table.members.get(address)?.isReady === true);
  const addresses = (ready.length > 0 ? ready : all).map(
    (each) => table.staticAddressOf(each, network) ?? each,
  );
  return isDefaultNetwork(network.name) && alias.includes(".")
    ? { addresses, isFallback: true }
    : { addresses };
}
