// Tells an agent the namespace of the tasks that it launches.

import { namespaceNameOf } from "../../access/namespaces.ts";
import type { RunGroup, RunTask } from "../../contract/agent-protocol.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { asId, type FrameworkId, type RoleName, type TaskId } from "../../kernel/ids.ts";
import type { AgentMessage } from "../../state/effects.ts";
import { findTask } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { scopeOfTask } from "../../state/network/task-namespace.ts";

/** Does not decode the task. */
export function mayHaveScope(
  { role, framework }: Extract<AgentMessage, { readonly kind: "run" }>,
  { namespaces }: ClusterState,
): boolean {
  if (namespaces.size === 0) return false;
  return namespaces.has(namespaceNameOf(role)) || workloadsOf(framework).workloads !== undefined;
}

export function withScope(frame: RunTask | RunGroup, state: ClusterState): RunTask | RunGroup {
  if (state.namespaces.size === 0) return frame;
  const frameworkId = asId<FrameworkId>(frame.framework.id?.value ?? "");
  const scopes = (frame.kind === "run" ? [frame.task] : frame.tasks).flatMap(({ task_id, resources }) => {
    const id = asId<TaskId>(task_id.value);
    // The master's state may be ahead of the frame, and no longer have the task.
    const task = findTask(state, frameworkId, id) ?? {
      id,
      role: asId<RoleName>(resources?.[0]?.allocation_info?.role ?? "*"),
    };
    return scopeOfTask(state, state.frameworks.get(frameworkId)?.spec ?? frame.framework, task) ?? [];
  });
  const [first] = scopes;
  if (first === undefined) return frame;
  return { ...frame, scope: { ...first, sharedNetworks: scopes.flatMap((each) => each.sharedNetworks) } };
}
