// Which named networks and virtual addresses a launched task may use.
import { groupOfAddress, namespacesOfOwner, qualifiedName } from "../../kernel/namespaced-names.ts";
import { CLUSTER_NETWORK } from "../../kernel/network-names.ts";
import type { ClusterState, Framework } from "../model.ts";
import { NAMESPACE_VIRTUAL_ADDRESSES_MAX } from "./limits.ts";
import { namespaceOfAddress } from "./task-namespace.ts";

export interface Requester {
  readonly state: ClusterState;
  readonly framework: Framework;
  readonly namespace: string | undefined;
}

/**
 * The network that a name means for the task. In a namespace, `cluster` and the networks of a principal are split: the
 * namespace has its own network of that name, because one principal launches the services of all namespaces.
 */
export function resolveNetwork({ state: { network }, namespace }: Requester, name: string): string {
  if (namespace === undefined) return name;
  const own = qualifiedName(namespace, name);
  const owner = network.networks.get(name)?.owner;
  const isShared = owner !== undefined && (owner === "" || namespacesOfOwner(owner).includes(namespace));
  return isShared && !network.networks.has(own) ? name : own;
}

/** @param name as the task requests it */
export function validateNetworkAccess(requester: Requester, name: string): string | null {
  const { state, framework, namespace } = requester;
  const { networks } = state.network;
  if (name === CLUSTER_NETWORK || (namespace !== undefined && name === `${namespace}/${CLUSTER_NETWORK}`))
    return null;
  const unknown = `Network '${name}' does not exist: it is neither a named network nor a CNI network of the agent`;
  if (namespace === undefined) {
    const owner = networks.get(name)?.owner;
    if (owner === undefined) return unknown;
    return namespacesOfOwner(owner).length > 0
      ? `Network '${name}' belongs to ${owner}, but the task is in no namespace`
      : validateOwner(`Network '${name}'`, owner, framework);
  }
  const owner = (networks.get(qualifiedName(namespace, name)) ?? networks.get(name))?.owner;
  if (owner === undefined) return unknown;
  const members = namespacesOfOwner(owner);
  const isAllowed =
    members.length > 0 ? members.includes(namespace) : owner === "" || owner === framework.spec.principal;
  return isAllowed ? null : unknown;
}

/** A namespace's addresses are open to all of its tasks, whichever principal first named them. */
export function validateAddressAccess(
  { state, framework, namespace }: Requester,
  name: string,
  owner = "",
): string | null {
  const reservedFor = namespaceOfAddress(state, name);
  if (reservedFor === undefined) return validateOwner(`Virtual address '${name}'`, owner, framework);
  return reservedFor === namespace
    ? null
    : `Virtual address '${name}' belongs to the namespace '${reservedFor}', but the task is not in it`;
}

/** @param assigned the addresses that are not yet in the state */
export function validateAddressQuota(
  { state, namespace }: Omit<Requester, "framework">,
  assigned: readonly { readonly name: string }[],
): string | null {
  if (namespace === undefined) return null;
  const pending = assigned.filter(({ name }) => groupOfAddress(name) === namespace).length;
  const count = pending + (state.network.countsByGroup.get(namespace) ?? 0);
  return count < NAMESPACE_VIRTUAL_ADDRESSES_MAX
    ? null
    : `Namespace '${namespace}' already has ${NAMESPACE_VIRTUAL_ADDRESSES_MAX} virtual addresses (NAMESPACE_VIRTUAL_ADDRESSES_MAX): free unused ones with \`tepui network release\``;
}

function validateOwner(subject: string, owner: string, { spec: { principal } }: Framework): string | null {
  if (owner === "" || owner === principal) return null;
  const own = principal === null ? "has no principal" : `has the principal '${principal}'`;
  return `${subject} belongs to the principal '${owner}', but the framework ${own}`;
}
