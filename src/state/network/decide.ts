// Decides the commands of the cluster network.

import { namespacesOfOwner, prefixOf } from "../../kernel/namespaced-names.ts";
import type { Context } from "../commands.ts";
import { accepted, type Decision, rejected } from "../decide/decision.ts";
import type { ClusterState } from "../model.ts";
import { changeTaskNetworks } from "./change-task.ts";
import { collectAddresses } from "./collection.ts";
import type { NetworkCommand } from "./commands.ts";
import { declareBackends } from "./declared-backends.ts";
import { decideAdvanceEncryption, decideChangeEncryption } from "./encryption.ts";
import { NAMED_NETWORKS_MAX, NAMESPACE_NETWORKS_MAX } from "./limits.ts";
import { virtualAddressNames } from "./model.ts";
import { activeRanges, decideReportNetwork } from "./subnets.ts";
import { countNetworks, findAttachedTask } from "./usage.ts";

interface Owned {
  readonly name: string;
  readonly owner: string;
}

export function decideNetwork(state: ClusterState, command: NetworkCommand, context: Context): Decision {
  switch (command.kind) {
    case "report-network":
      return decideReportNetwork(state, command.agentId, command.report, context.settings);
    case "change-network-encryption":
      return decideChangeEncryption(state, command.action, context.settings);
    case "advance-network-encryption":
      return decideAdvanceEncryption(state, command.revision);
    case "create-network":
      return createNetwork(state, command, context);
    case "delete-network":
      return deleteNetwork(state, command);
    case "release-virtual-address":
      return releaseAddress(state, command);
    case "declare-backends":
      return declareBackends(state, command);
    case "change-task-networks":
      return changeTaskNetworks(state, command);
    case "collect-virtual-addresses":
      return collectAddresses(state, context);
  }
}

/** Idempotent for the same owner, so that a client can retry. */
function createNetwork(state: ClusterState, { name, owner }: Owned, { settings }: Context): Decision {
  const { network } = state;
  if (activeRanges(network, settings.network ?? null) === null)
    return rejected("network-conflict", "The cluster network is turned off (--cluster-network off)");
  const existing = network.networks.get(name);
  if (existing?.owner === owner) return accepted([]);
  if (existing !== undefined)
    return rejected("network-conflict", `Network '${name}' already exists and has another owner`);
  if (network.networks.size >= NAMED_NETWORKS_MAX)
    return rejected(
      "network-conflict",
      `The cluster already has ${NAMED_NETWORKS_MAX} networks (NAMED_NETWORKS_MAX): delete unused networks`,
    );
  const error = validateNamespaces(state, { name, owner });
  if (error !== null) return rejected("network-conflict", error);
  return accepted([{ kind: "NetworkCreated", name, owner }]);
}

function validateNamespaces(state: ClusterState, { name, owner }: Owned): string | null {
  const unknown = namespacesOfOwner(owner).find((each) => !state.namespaces.has(each));
  if (unknown !== undefined) return `Namespace '${unknown}' does not exist`;
  const namespace = prefixOf(name);
  if (namespace === "") return null;
  return countNetworks(state, namespace) < NAMESPACE_NETWORKS_MAX
    ? null
    : `Namespace '${namespace}' already has ${NAMESPACE_NETWORKS_MAX} networks (NAMESPACE_NETWORKS_MAX): delete unused networks`;
}

function deleteNetwork(state: ClusterState, { name, owner }: Owned): Decision {
  if (state.network.networks.get(name)?.owner !== owner)
    return rejected("network-unknown", `Network '${name}' does not exist`);
  const member = findAttachedTask(state, ({ networks }) => networks.some((each) => each.name === name));
  if (member !== null)
    return rejected("network-conflict", `Network '${name}' is in use by task ${member.id}`);
  return accepted([{ kind: "NetworkDeleted", name }]);
}

function releaseAddress(state: ClusterState, { name, owner }: Owned): Decision {
  if (state.network.addresses.get(name)?.owner !== owner)
    return rejected("network-unknown", `Virtual address '${name}' does not exist`);
  const backend = findAttachedTask(state, (network) => virtualAddressNames(network).includes(name));
  if (backend !== null)
    return rejected("network-conflict", `Virtual address '${name}' is in use by task ${backend.id}`);
  return accepted([{ kind: "VirtualAddressesReleased", names: [name] }]);
}
