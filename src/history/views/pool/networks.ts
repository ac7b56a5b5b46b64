// The list of networks: the named ones, and each namespace's part of the cluster network that has tasks.

import type { Inflate } from "../../../explain/stores/store-records.ts";
import { namespacesOfOwner, prefixOf } from "../../../kernel/namespaced-names.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import type { ClusterState, Task } from "../../../state/model.ts";
import type { NamedNetwork } from "../../../state/network/model.ts";
import { canViewRole, isMemberState } from "../../../state/visibility/hidden-roles.ts";
import { allTasks, namespaceOf, type TaskContext, workloadOfTask } from "./workloads.ts";

/** The tasks of a network whose workloads its row names. */
const TASKS_NAMED_MAX = 20;

export function networkRows(state: ClusterState, inflate: Inflate) {
  const named = new Map([...state.network.networks].filter(([, network]) => canViewNetwork(state, network)));
  const members = new Map([...named.keys()].map((name) => [name, [] as TaskContext[]]));
  for (const context of allTasks(state, inflate)) {
    for (const name of networksOf(context.task)) {
      if (!members.has(name)) members.set(name, []);
      members.get(name)?.push(context);
    }
  }
  return [...members].map(([name, tasks]) => {
    const workloads = tasks.slice(0, TASKS_NAMED_MAX).map(workloadOfTask);
    return {
      name,
      namespace: namespaceOf(state, prefixOf(name)),
      tasks: tasks.length,
      agents: new Set(tasks.map(({ task }) => task.agentId)).size,
      workloads: [...new Map(workloads.map((each) => [`${each.kind} ${each.id}`, each])).values()],
      createdAt: named.get(name)?.createdAt ?? null,
    };
  });
}

/** Empty once the task has ended. */
export function networksOf({ network, state }: Task): readonly string[] {
  return network === undefined || isTerminal(state) ? [] : network.networks.map(({ name }) => name);
}

function canViewNetwork(state: ClusterState, { owner }: NamedNetwork): boolean {
  return (
    owner === "" || !isMemberState(state) || namespacesOfOwner(owner).some((name) => canViewRole(state, name))
  );
}
