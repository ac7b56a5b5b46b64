// Apps, pods and jobs on the cluster network: the agents that can run them, and the labels that name them.
import {
  ALIAS_LABEL,
  isDnsName,
  SCOPE_LABEL,
  SERVICE_LABEL,
  TOP_SCOPE_LABEL,
} from "../../../contract/cluster-network.ts";
import { readLabel } from "../../../contract/labels.ts";
import type { ContainerInfo, Label, NetworkInfo } from "../../../contract/types.ts";
import { isOnClusterNetwork } from "../../../placement/networks.ts";
import { hostNameOf, parentOf } from "../definitions/paths.ts";
import type { KVLabels, Network, PathId } from "../definitions/types.ts";
import type { Place } from "./place.ts";

type Agent = Pick<Place, "attributes">;

export interface NetworkIdentity {
  /** Absent for jobs, which have no virtual address. */
  readonly service?: string;
  /** Empty in the root group. */
  readonly scope: string;
  /** Short names resolve no higher than in this scope. */
  readonly topScope?: string;
}

export function networkNamesOf(networks: readonly Network[] = []): readonly string[] {
  return networks.flatMap(({ name }) => name ?? []);
}

/** Whether a task on this agent has an address on the cluster network, which named networks share. */
export function hasClusterAddress(networks: readonly Network[] | undefined, { attributes }: Agent): boolean {
  return networkNamesOf(networks).some((name) => isOnClusterNetwork(name, attributes));
}

/** `/shop/eu/db` is the service `db.eu.shop` in the scope `eu.shop`. */
export function identityOfService(id: PathId, labels?: KVLabels): NetworkIdentity {
  const top = readLabel(labels, "TEPUI_TOP_GROUP");
  return {
    service: hostNameOf(id),
    scope: hostNameOf(parentOf(id)),
    ...(top !== undefined && { topScope: hostNameOf(top) }),
  };
}

/** As in Metronome, dots separate the groups of a job id: `shop.eu.migrate` is in the group `/shop/eu`. */
export function identityOfJob(id: string, labels?: KVLabels): NetworkIdentity {
  const { service: _, ...scopes } = identityOfService(`/${id.toLowerCase().replaceAll(".", "/")}`, labels);
  return scopes;
}

/** Adds the identity's labels to the cluster network and to named networks. CNI networks are left unchanged. */
export function withNetworkIdentity(
  container: ContainerInfo | undefined,
  identity: NetworkIdentity,
  { attributes }: Agent,
): ContainerInfo | undefined {
  if (container?.network_infos === undefined) return container;
  const network_infos = container.network_infos.map((info) =>
    isOnClusterNetwork(info.name ?? "", attributes) ? withLabels(info, identity) : info,
  );
  return { ...container, network_infos };
}

/** A scope in the definition replaces the group's. A service name in the definition is an additional name. */
function withLabels(info: NetworkInfo, { service = "", scope, topScope }: NetworkIdentity): NetworkInfo {
  const own = (info.labels?.labels ?? []).flatMap(splitNames);
  const hasScope = own.some(({ key }) => key === SCOPE_LABEL);
  const hasService = own.some(({ key, value }) => key === SERVICE_LABEL && value === service);
  const labels: readonly Label[] = [
    ...own,
    ...(hasService || !isDnsName(service) ? [] : [{ key: SERVICE_LABEL, value: service }]),
    ...(hasScope || !isDnsName(scope) ? [] : [{ key: SCOPE_LABEL, value: scope }]),
    ...(topScope === undefined ? [] : [{ key: TOP_SCOPE_LABEL, value: topScope }]),
  ];
  return labels.length === 0 ? info : { ...info, labels: { labels } };
}

/** A definition cannot repeat a label, so it separates several names with commas. */
function splitNames(label: Label): readonly Label[] {
  const { key, value = "" } = label;
  if (key !== SERVICE_LABEL && key !== ALIAS_LABEL) return [label];
  return value.split(",").map((name) => ({ key, value: name.trim() }));
}
