// The namespace that scopes a task's networks, names and named volumes.

import { namespaceNameOf } from "../../access/namespaces.ts";
import type { Named } from "../../kernel/built-in/frameworks.ts";
import { groupOfAddress, type TaskScope } from "../../kernel/namespaced-names.ts";
import { CLUSTER_NETWORK } from "../../kernel/network-names.ts";
import { workloadInId } from "../../migrations/kernel/undeclared-tasks.ts";
import type { ClusterState, Task } from "../model.ts";

/**
 * The namespace of the task's role or else, for services and jobs, of its path. A service that is older than its
 * namespace may still have another role.
 */
export function namespaceOfTask(
  { namespaces }: { readonly namespaces: Pick<ReadonlySet<string>, "has" | "size"> },
  framework: Named,
  { id, role }: Pick<Task, "id" | "role">,
): string | undefined {
  if (namespaces.size === 0) return undefined;
  const path = workloadInId(framework, id)?.path ?? "";
  return [role, path].map(namespaceNameOf).find((name) => namespaces.has(name));
}

export function namespaceOfAddress({ namespaces }: ClusterState, name: string): string | undefined {
  return namespaces.get(groupOfAddress(name))?.name;
}

/** Undefined for a task outside all namespaces. */
export function scopeOfTask(
  state: ClusterState,
  framework: Named,
  task: Pick<Task, "id" | "role" | "network">,
): TaskScope | undefined {
  const namespace = task.network?.namespace ?? namespaceOfTask(state, framework, task);
  if (namespace === undefined) return undefined;
  const networks = task.network?.networks.map(({ name }) => name) ?? [];
  return {
    namespace,
    sharedNetworks: networks.filter((name) => !name.includes("/")),
    // Without a cluster network, the bridge is the closest alternative to the host network.
    isConfined:
      state.network.allocation !== null &&
      state.namespaces.get(namespaceNameOf(task.role))?.policy.hostNetwork === false,
  };
}

/** The agents' bridge and CNI networks. Omits a name that other agents may take for an isolated network. */
export function localNetworkNames({ network: { agents, networks } }: ClusterState): readonly string[] {
  const local = new Set<string>();
  for (const { localNetworks } of agents.values()) for (const name of localNetworks) local.add(name);
  for (const name of [CLUSTER_NETWORK, ...networks.keys()]) local.delete(name.slice(name.indexOf("/") + 1));
  return [...local].sort();
}
