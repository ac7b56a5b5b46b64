// Validates a container's membership of networks, for create and connect.
import { isDnsName } from "../../../contract/cluster-network.ts";
import type { EndpointSettings } from "../containers/api-types.ts";
import {
  honored,
  objectOf,
  opaque,
  refused,
  text,
  textMap,
  texts,
  type Warn,
} from "../containers/request/decode.ts";
import type { Containers } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Endpoint } from "../model.ts";
import { givesAddress, isBuiltIn, type Network, splitLink } from "./model.ts";
import { SHARED_NETWORK_CONFLICT } from "./shared.ts";
import { checkStaticAddress } from "./subnets.ts";
import { linkTargetOf } from "./task-networks.ts";

const ADDRESS = "a container has one IPv4 address on each network";
/** Clients send back what they have inspected. As in Docker, these fields are not input. */
const OPERATIONAL =
  "NetworkID EndpointID Gateway IPAddress IPPrefixLen IPv6Gateway GlobalIPv6Address GlobalIPv6PrefixLen DNSNames";

const ENDPOINT = objectOf({
  Aliases: honored(texts),
  Links: honored(texts),
  IPAMConfig: honored(
    objectOf({
      IPv4Address: honored(text),
      IPv6Address: refused(text, ADDRESS),
      LinkLocalIPs: refused(texts, ADDRESS),
    }),
  ),
  MacAddress: refused(text, "the cluster network is routed, so other containers see no MAC address"),
  DriverOpts: refused(textMap, "the cluster network has no options"),
  ...Object.fromEntries(OPERATIONAL.split(" ").map((name) => [name, honored(opaque)])),
});

export interface EndpointContext {
  readonly containers: Containers;
  readonly warn: Warn;
  /** `HostConfig.Links`, which applies to the default bridge. */
  readonly links?: readonly string[];
}

/** @param settings an unvalidated EndpointSettings */
export function parseEndpoint(network: Network, settings: unknown, context: EndpointContext): Endpoint {
  const decoded = ENDPOINT.decode(settings ?? {}, "EndpointSettings", context.warn) as EndpointSettings;
  const aliases = decoded.Aliases ?? [];
  const requested = decoded.Links ?? [];
  if (aliases.length > 0 && isBuiltIn(network))
    throw invalid(
      "invalid endpoint settings:\nnetwork-scoped alias is supported only for containers in user defined networks",
    );
  for (const alias of aliases)
    if (!isDnsName(alias)) context.warn(`The alias ${alias} does not resolve, because it is not a DNS name`);
  const all = network.name === "bridge" ? [...requested, ...(context.links ?? [])] : requested;
  const links = [...new Set([...new Set(all)].flatMap((link) => parseLink(network, link, context)))];
  const address = decoded.IPAMConfig?.IPv4Address?.trim();
  if (address !== undefined) checkStaticAddress(network.subnet, address);
  return {
    networkId: network.id,
    name: network.name,
    taskNetwork: network.taskNetwork,
    settings: {
      Aliases: aliases.length > 0 ? aliases : null,
      Links: requested.length > 0 ? requested : null,
      ...(address === undefined ? {} : { IPAMConfig: { IPv4Address: address } }),
    },
    ...(network.subnet && { subnet: network.subnet }),
    ...(links.length > 0 ? { links } : {}),
    ...(network.isInternal ? { isInternal: true } : {}),
  };
}

function parseLink(network: Network, link: string, { containers, warn }: EndpointContext): readonly string[] {
  const { target, alias, excess } = splitLink(link);
  if (excess !== undefined || target === "") throw invalid(`bad format for links: ${link}`);
  if (!givesAddress(network))
    throw invalid(`conflicting options: ${network.name} type networking can't be used with links`);
  if (!isDnsName(alias) || !(isBuiltIn(network) || isDnsName(target)))
    throw invalid(`The link ${link} is not supported: its name and alias must be DNS names`);
  if (!isBuiltIn(network)) return [`${alias}=${target}`.toLowerCase()];
  warn(`The link ${link} resolves by DNS, but sets no environment variables`);
  try {
    const { id, name, definition } = containers.find(network.namespace, target);
    const names = [alias, name, definition.config.Hostname].filter(isDnsName);
    return names.map((each) => `${each.toLowerCase()}=${linkTargetOf(id)}`);
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
    throw invalid(`could not get container for ${target}: ${error.message}`);
  }
}

/** `host` and `none` exclude all other networks. */
export function checkCombination(endpoints: readonly Pick<Endpoint, "name">[]): void {
  if (endpoints.length < 2) return;
  if (endpoints.some(({ name }) => name === "host")) throw invalid(SHARED_NETWORK_CONFLICT);
  if (!endpoints.every(givesAddress))
    throw invalid(
      "container cannot be connected to multiple networks with one of the networks in private (none) mode",
    );
}
