// Tells an agent the namespace of the tasks that it launches.

import type { RunGroup, RunTask } from "../../contract/agent-protocol.ts";
import { asId, type FrameworkId, type RoleName } from "../../kernel/ids.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import type { AgentMessage } from "../../state/effects.ts";
import { findTask } from "../../state/lookups.ts";
import type { ClusterState } from "../../state/model.ts";
import { scopeOfTask } from "../../state/network/task-namespace.ts";

type Run = Pick<Extract<AgentMessage, { readonly kind: "run" }>, "frameworkId" | "taskId" | "role">;
type Named = Parameters<typeof scopeOfTask>[1];

/** Does not decode the task. The master's state may be ahead of the launch, and no longer have the task. */
export function scopeOfRun(run: Run, framework: Named, state: ClusterState): TaskScope | undefined {
  if (state.namespaces.size === 0) return undefined;
  const { frameworkId, taskId: id, role } = run;
  const task = findTask(state, frameworkId, id) ?? { id, role };
  return scopeOfTask(state, state.frameworks.get(frameworkId)?.spec ?? framework, task);
}

export function withScope(frame: RunTask | RunGroup, state: ClusterState): RunTask | RunGroup {
  if (state.namespaces.size === 0) return frame;
  const frameworkId = asId<FrameworkId>(frame.framework.id?.value ?? "");
  const scopes = (frame.kind === "run" ? [frame.task] : frame.tasks).flatMap(({ task_id, resources }) => {
    const role = asId<RoleName>(resources?.[0]?.allocation_info?.role ?? "*");
    return scopeOfRun({ frameworkId, taskId: asId(task_id.value), role }, frame.framework, state) ?? [];
  });
  const [first] = scopes;
  if (first === undefined) return frame;
  return { ...frame, scope: { ...first, sharedNetworks: scopes.flatMap((each) => each.sharedNetworks) } };
}
