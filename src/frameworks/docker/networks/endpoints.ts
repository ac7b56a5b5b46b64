// Validates a container's membership of networks, for create and connect.
import { isDnsName } from "../../../contract/cluster-network.ts";
import type { Containers } from "../engine.ts";
import { EngineError } from "../http/errors.ts";
import type { Endpoint } from "../model.ts";
import { Fields } from "./fields.ts";
import { givesAddress, isBuiltIn, type Network } from "./model.ts";
import { linkTargetOf } from "./task-networks.ts";

export interface EndpointContext {
  readonly containers: Containers;
  readonly warn: (warning: string) => void;
  /** `HostConfig.Links`, which applies to the default bridge. */
  readonly links?: readonly string[];
}

/** @param settings an unvalidated EndpointSettings. Its operational fields, such as IPAddress, are not input */
export function parseEndpoint(network: Network, settings: unknown, context: EndpointContext): Endpoint {
  const fields = new Fields(settings, "EndpointSettings");
  const ipam = fields.object("IPAMConfig");
  for (const name of ["IPv4Address", "IPv6Address", "LinkLocalIPs"])
    ipam.refuse(name, "a container's address depends on its agent. Use its name or an alias");
  fields.refuse("MacAddress", "the cluster network is routed, so other containers see no MAC address");
  fields.refuse("DriverOpts", "the cluster network has no options");
  const [aliases, requested] = [fields.texts("Aliases"), fields.texts("Links")];
  if (aliases.length > 0 && isBuiltIn(network))
    throw new EngineError(
      400,
      `invalid config for network ${network.name}: invalid endpoint settings:\nnetwork-scoped alias is supported only for containers in user defined networks`,
    );
  for (const alias of aliases)
    if (!isDnsName(alias)) context.warn(`The alias ${alias} does not resolve, because it is not a DNS name`);
  const all = network.name === "bridge" ? [...requested, ...(context.links ?? [])] : requested;
  const links = [...new Set(all)].map((link) => parseLink(network, link, context));
  return {
    networkId: network.id,
    name: network.name,
    taskNetwork: network.taskNetwork,
    settings: {
      Aliases: aliases.length > 0 ? aliases : null,
      Links: requested.length > 0 ? requested : null,
    },
    ...(links.length > 0 ? { links } : {}),
    ...(network.isInternal ? { isInternal: true } : {}),
  };
}

/** A link is `NAME`, `NAME:ALIAS`, or `/NAME:/CONTAINER/ALIAS` as inspect shows it. */
function parseLink(network: Network, link: string, { containers, warn }: EndpointContext): string {
  const [target = "", path = target, excess] = link.trim().replace(/^\//, "").split(":");
  const alias = path.slice(path.lastIndexOf("/") + 1);
  if (excess !== undefined || target === "") throw new EngineError(400, `bad format for links: ${link}`);
  if (!givesAddress(network))
    throw new EngineError(
      400,
      `conflicting options: ${network.name} type networking can't be used with links`,
    );
  if (!isDnsName(alias) || !(isBuiltIn(network) || isDnsName(target)))
    throw new EngineError(400, `The link ${link} is not supported: its name and alias must be DNS names`);
  if (!isBuiltIn(network)) return `${alias}=${target}`.toLowerCase();
  warn(`The link ${link} resolves by DNS, but sets no environment variables`);
  try {
    return `${alias.toLowerCase()}=${linkTargetOf(containers.find(network.namespace, target).id)}`;
  } catch (error) {
    if (!(error instanceof EngineError)) throw error;
    throw new EngineError(400, `could not get container for ${target}: ${error.message}`);
  }
}

/** `host` and `none` exclude all other networks. */
export function checkCombination(endpoints: readonly Pick<Endpoint, "name">[]): void {
  if (endpoints.length < 2) return;
  if (endpoints.some(({ name }) => name === "host"))
    throw new EngineError(
      400,
      "container sharing network namespace with another container or host cannot be connected to any other network",
    );
  if (!endpoints.every(givesAddress))
    throw new EngineError(
      400,
      "container cannot be connected to multiple networks with one of the networks in private (none) mode",
    );
}
