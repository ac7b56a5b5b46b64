// The path of a service's app, and the networks and DNS names of its tasks.

import {
  ALIAS_LABEL,
  INTERNAL_LABEL,
  isDnsName,
  SCOPE_LABEL,
  SERVICE_LABEL,
} from "../../../../contract/cluster-network.ts";
import type { Network as AppNetwork } from "../../../shared/definitions/types.ts";
import { invalid } from "../../http/errors.ts";
import { isBuiltIn, type Network } from "../../networks/model.ts";
import { SLOT } from "./templates.ts";
import type { NetworkAttachment, ServiceSpec } from "./types.ts";

export const STACK_LABEL = "com.docker.stack.namespace";

/** A path allows only lowercase letters, digits and hyphens. */
function segmentOf(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, "-")
    .replaceAll(/^-|-$/g, "");
}

/** The service's stack as a path segment; "" if it has none. */
export function stackOf({ Name, Labels }: ServiceSpec): string {
  const stack = Labels?.[STACK_LABEL];
  return stack !== undefined && Name.startsWith(`${stack}_`) ? segmentOf(stack) : "";
}

/**
 * The service `blog_db` of the stack `blog` is `/NAMESPACE/blog/db`. Outside namespaces it is `/db.blog`, because a
 * top-level group would have its own volumes instead of those of the containers.
 */
export function appIdOf(namespace: string, spec: ServiceSpec): string {
  const stack = stackOf(spec);
  const name = segmentOf(stack === "" ? spec.Name : spec.Name.slice(spec.Labels?.[STACK_LABEL]?.length));
  return `/${namespace === "" ? join(".", name, stack) : join("/", namespace, stack, name)}`;
}

function join(separator: string, ...parts: readonly string[]): string {
  return parts.filter((part) => part !== "").join(separator);
}

export function virtualNameOf(namespace: string, spec: ServiceSpec): string {
  return join(".", spec.Name, namespace);
}

/** Omits networks that have been removed. */
export function attachedNetworksOf(spec: ServiceSpec, available: readonly Network[]) {
  return attachmentsOf(spec).flatMap(({ Target, Aliases: aliases = [] }) => {
    const network = available.find(({ id, name }) => id === Target || name === Target);
    return network === undefined ? [] : [{ network, aliases }];
  });
}

function attachmentsOf({ TaskTemplate: { Networks = [] } }: ServiceSpec): readonly NetworkAttachment[] {
  return Networks.length > 0 ? Networks : [{ Target: "bridge" }];
}

/** @param available the namespace's networks */
export function networksOf(
  namespace: string,
  spec: ServiceSpec,
  available: readonly Network[],
): readonly AppNetwork[] {
  return attachmentsOf(spec).map(({ Target, Aliases = [] }) => {
    const network = available.find(({ id, name }) => id === Target || name === Target);
    if (network === undefined) throw invalid(`network ${Target} not found`);
    if (network.name === "none") throw invalid("the network none cannot be used with services");
    if (network.name === "host" && spec.EndpointSpec?.Ports !== undefined)
      throw invalid(
        "EndpointSpec.Ports is not supported on the host network, where tasks listen on their agents",
      );
    if (network.name === "host") return { mode: "host" };
    if (network.taskNetwork === "bridge") return { mode: "container/bridge" };
    return {
      mode: "container",
      name: network.taskNetwork,
      labels: labelsOf(namespace, spec, network, Aliases),
    };
  });
}

/**
 * Virtual addresses belong to groups instead of networks. An alias therefore gets one only on a network of the service's
 * own stack, and resolves to the tasks' addresses elsewhere.
 */
function labelsOf(namespace: string, spec: ServiceSpec, network: Network, aliases: readonly string[]) {
  const bad = aliases.find((alias) => !isDnsName(alias));
  if (bad !== undefined) throw invalid(`the alias ${JSON.stringify(bad)} is not a DNS name`);
  const stack = stackOf(spec);
  const scope = join(".", stack, namespace);
  const isRoundRobin = spec.EndpointSpec?.Mode === "dnsrr";
  const isOwn = stack !== "" && segmentOf(network.labels[STACK_LABEL] ?? "") === stack && !isRoundRobin;
  const virtual = [
    virtualNameOf(namespace, spec),
    ...(isOwn ? aliases.map((each) => `${each}.${scope}`) : []),
  ];
  // A host name with the slot also becomes a DNS name, because peers find each other by it.
  const { Hostname = "" } = spec.TaskTemplate.ContainerSpec;
  const isSlotName = Hostname.includes(SLOT) && isDnsName(Hostname.replaceAll(SLOT, "1"));
  const direct = [
    ...(isBuiltIn(network) ? [] : [spec.Name, ...aliases].map((name) => `tasks.${name}`)),
    ...(isOwn ? [] : aliases),
    ...(isRoundRobin ? [spec.Name] : []),
  ];
  const list = (names: readonly string[]) => [...new Set(names)].sort().join(",").toLowerCase();
  const aliasList = join(",", list(direct), isSlotName ? Hostname : "");
  return {
    [SERVICE_LABEL]: list(virtual),
    ...(aliasList === "" ? {} : { [ALIAS_LABEL]: aliasList }),
    ...(scope === "" ? {} : { [SCOPE_LABEL]: scope }),
    ...(network.isInternal ? { [INTERNAL_LABEL]: "true" } : {}),
  };
}
