// The network of `tepui service run`, and the names and virtual addresses that `tepui service show` prints.

import {
  CLUSTER_NETWORK,
  SERVICE_LABEL,
  SERVICE_SUBDOMAIN,
  VIP_DOMAIN,
  VIP_LABEL_PREFIX,
} from "../../../contract/cluster-network.ts";
import type { VirtualAddressInfo } from "../../../contract/network-listing.ts";
import {
  hasMembersLabel,
  memberPathOf,
  numbersUpTo,
} from "../../../frameworks/services/definitions/members.ts";
import type { App, Pod } from "../../../frameworks/services/definitions/types.ts";
import { isHostNetwork } from "../../../frameworks/services/placement/spec-ports.ts";
import { defaultNetworkOf, namespaceOf } from "../../../frameworks/shared/definitions/namespaces.ts";
import { absolutePath, hostNameOf } from "../../../frameworks/shared/definitions/paths.ts";
import type { Network } from "../../../frameworks/shared/definitions/types.ts";
import { fetchCurrentDefinitions } from "../../../host/definitions/preview.ts";
import { ipVersionOf } from "../../../kernel/address.ts";
import { callLeader, electionTarget } from "../../client/masters.ts";
import { createServicesClient } from "../../client/services.ts";
import type { ServiceFlags } from "../../flags/client-settings.ts";
import type { PortFlags } from "../../flags/port-flags.ts";
import { toNetwork } from "../../flags/workload-flags.ts";
import { table } from "../../output/table.ts";
import type { Line } from "../../output/terminal.ts";

interface NetworkFlags extends PortFlags {
  readonly image?: string;
  readonly members?: boolean;
}

type Definition = Pick<App, "id" | "networks" | "portDefinitions" | "container" | "labels" | "instances"> &
  Partial<Pick<Pod, "containers">>;

export async function networksOfRun(
  name: string,
  flags: NetworkFlags & ServiceFlags,
): Promise<readonly Network[]> {
  const client = await createServicesClient(flags);
  const { desired, settings } = await fetchCurrentDefinitions(client);
  const existing = desired.specs.get(absolutePath(name));
  const needsDefault = flags.network === undefined && isHostNetwork(existing?.definition.networks);
  if (
    needsDefault &&
    flags.image !== undefined &&
    namespaceOf(absolutePath(name), settings.namespaces) !== undefined
  )
    return [defaultNetworkOf(settings.namespaces)];
  return await chooseNetworks(flags, existing?.kind === "app" ? existing.definition : undefined, () =>
    canAllAgentsJoin(flags),
  );
}

export async function canAllAgentsJoin(flags: ServiceFlags): Promise<boolean> {
  const agents =
    (await callLeader(electionTarget(flags.master), "GET /tepui/v1/networks").catch(() => null))?.agents ??
    [];
  return agents.length > 0 && agents.every(({ problem }) => problem === null);
}

/**
 * A new container gets its own network, because on the host's every port that it opens is public.
 * An existing service keeps its networks, unless it must leave the host network to publish a new port.
 * @param canAllJoin whether every agent can join the cluster network; called only if the answer matters
 */
export async function chooseNetworks(
  { network, image, publish, members }: NetworkFlags,
  existing: Pick<App, "networks" | "portDefinitions"> | undefined,
  canAllJoin: () => Promise<boolean>,
): Promise<readonly Network[]> {
  if (network !== undefined) return [toNetwork(network)];
  if (existing?.networks !== undefined && !isHostNetwork(existing.networks)) return existing.networks;
  if (members === true && existing === undefined && (await canAllJoin())) return [toNetwork(CLUSTER_NETWORK)];
  const listens = (port: number) => existing?.portDefinitions?.some((each) => each.port === port) === true;
  const hasNewPort = publish?.some(
    ({ container, host = container }) => host !== container || !listens(container),
  );
  if (image === undefined || (existing !== undefined && hasNewPort !== true)) return [toNetwork("host")];
  return [defaultNetworkOf({ hasClusterNetwork: await canAllJoin() })];
}

/** @param definition an app or a pod as the services API returns it */
export async function fetchVirtualAddresses(
  definition: Definition,
  flags: ServiceFlags,
): Promise<readonly VirtualAddressInfo[]> {
  const names = virtualAddressNamesOf(definition);
  if (names.length === 0) return [];
  const listing = await callLeader(electionTarget(flags.master), "GET /tepui/v1/virtual-addresses").catch(
    () => null,
  );
  return (listing?.addresses ?? []).filter(({ name }) => names.includes(name));
}

export function virtualAddressLines(addresses: readonly VirtualAddressInfo[]): readonly Line[] {
  const rows = addresses.map(({ dnsName, address }) => [dnsName ?? "", address]);
  return rows.length === 0 ? [] : ["", ...table(["DNS NAME", "VIRTUAL ADDRESS"], rows)];
}

export function virtualAddressNamesOf(definition: Definition): readonly string[] {
  const { id, networks = [], portDefinitions = [], container, containers = [] } = definition;
  const members = numbersUpTo(hasMembersLabel(definition.labels) ? (definition.instances ?? 0) : 0);
  const own = [id, ...members.map((number) => memberPathOf(id, number))].map(hostNameOf);
  const services = networks.flatMap(({ name, labels }) =>
    name === undefined ? [] : [own, labels?.[SERVICE_LABEL]?.split(/\s*,\s*/) ?? []].flat(),
  );
  const endpoints = containers.flatMap((each) => each.endpoints ?? []);
  const vips = [...portDefinitions, ...(container?.portMappings ?? []), ...endpoints]
    .flatMap(({ labels = {} }) => Object.entries(labels))
    .flatMap(([key, value]) => (key.toUpperCase().startsWith(VIP_LABEL_PREFIX) ? vipName(value) : []));
  return [...services.map((name) => `${name.trim().toLowerCase()}.${SERVICE_SUBDOMAIN}`), ...vips];
}

function vipName(label: string): string {
  const host = label.trim().toLowerCase().replace(/:\d+$/, "");
  return ipVersionOf(host) === 4 ? host : `${host.replaceAll("/", "")}.marathon.${VIP_DOMAIN}`;
}
