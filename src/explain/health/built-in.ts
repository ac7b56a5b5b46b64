// Whether the frameworks of `tepui services` are connected, for the problem list and the metrics. No decision uses it.

import { builtInKindOf, KUBERNETES_STORE, kubernetesClusterOf } from "../../kernel/built-in/frameworks.ts";
import { objectsIn } from "../../state/built-in/objects.ts";
import { builtInPrincipalOf, isBuiltInFramework } from "../../state/built-in/principal.ts";
import type { ClusterState, Framework, FrameworkSpec } from "../../state/model.ts";

export interface BuiltInFramework {
  readonly framework: Framework;
  /** When it disconnected, in wall-clock time. Null if it is connected or has no work. */
  readonly downSince: number | null;
}

/** Returns one framework per name, and none if the cluster has never run `tepui services`. */
export function builtInFrameworks(state: ClusterState): readonly BuiltInFramework[] {
  if (builtInPrincipalOf(state) === undefined) return [];
  const byName = new Map<string, Framework>();
  // A framework that outlasted its failover timeout is completed, and its work is still undone.
  for (const framework of [...state.completedFrameworks.values(), ...state.frameworks.values()]) {
    const { spec } = framework;
    const isOwn = isBuiltInFramework(state, spec);
    if (isOwn && byName.get(spec.name)?.connection.kind !== "connected") byName.set(spec.name, framework);
  }
  return [...byName.values()].flatMap((framework): readonly BuiltInFramework[] => {
    const { connection, spec } = framework;
    if (connection.kind === "connected") return [{ framework, downSince: null }];
    if (connection.kind === "completed")
      return hasStoredWork(state, spec) ? [{ framework, downSince: connection.at }] : [];
    // Docker's API may have been disabled, which matters only if it has containers.
    const kind = builtInKindOf(spec);
    const isNeeded = (kind !== "docker" && kind !== "jobs") || hasWork(state, framework);
    return [{ framework, downSince: isNeeded ? connection.since : null }];
  });
}

function hasWork(state: ClusterState, { spec, tasks, unreachableTasks }: Framework): boolean {
  return tasks.size + unreachableTasks.size > 0 || hasStoredWork(state, spec);
}

/** Services, jobs and Kubernetes clusters need their framework even while they have no task. */
function hasStoredWork(state: ClusterState, spec: FrameworkSpec): boolean {
  if (builtInKindOf(spec) === "kubernetes")
    return [...objectsIn(state, KUBERNETES_STORE)].some(({ name }) => name === kubernetesClusterOf(spec));
  for (const { kind } of objectsIn(state, spec.name)) if (kind === "service" || kind === "job") return true;
  return false;
}
