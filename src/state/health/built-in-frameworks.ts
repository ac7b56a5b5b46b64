// Whether the frameworks of `tepui services` are connected, for the problem list and the metrics. No decision uses it.
import { isStoredWork, KUBERNETES_STORE } from "../../kernel/legacy/entries.ts";
import {
  BUILT_IN_PRINCIPAL,
  DOCKER_FRAMEWORK,
  isBuiltInName,
  isKubernetes,
  JOBS_FRAMEWORK,
  SERVICES_FRAMEWORK,
} from "../../kernel/legacy/frameworks.ts";
import {
  type KubernetesSummary,
  parseSummary,
  SUMMARY_KEY_PREFIX,
} from "../../kernel/legacy/kubernetes-summary.ts";
import type { ClusterState, Framework } from "../model.ts";
import { findStore, type Store } from "../stores.ts";

export interface BuiltInFramework {
  readonly framework: Framework;
  /** When it disconnected, in wall-clock time. Null if it is connected or has no work. */
  readonly downSince: number | null;
}

export function findStoreByName({ stores }: ClusterState, name: string): Store | undefined {
  return (
    findStore(stores, { owner: BUILT_IN_PRINCIPAL, name }) ??
    [...stores.all.values()].find((each) => each.name === name)
  );
}

/** Returns one framework per name, and none if the cluster has never run `tepui services`. */
export function builtInFrameworks(state: ClusterState): readonly BuiltInFramework[] {
  const owner = findStoreByName(state, SERVICES_FRAMEWORK)?.owner;
  if (owner === undefined) return [];
  const byName = new Map<string, Framework>();
  // A framework that outlasted its failover timeout is completed, and its work is still undone.
  for (const framework of [...state.completedFrameworks.values(), ...state.frameworks.values()]) {
    const { name, principal } = framework.spec;
    const isOwn = isBuiltInName(name) && (owner === "" || (principal ?? owner) === owner);
    if (isOwn && byName.get(name)?.connection.kind !== "connected") byName.set(name, framework);
  }
  return [...byName.values()].flatMap((framework): readonly BuiltInFramework[] => {
    const { connection, spec } = framework;
    if (connection.kind === "connected") return [{ framework, downSince: null }];
    if (connection.kind === "completed")
      return hasStoredWork(state, spec.name) ? [{ framework, downSince: connection.at }] : [];
    // Docker's API may have been disabled, which matters only if it has containers.
    const isOptional = spec.name === DOCKER_FRAMEWORK || spec.name === JOBS_FRAMEWORK;
    const isNeeded = !isOptional || hasWork(state, framework);
    return [{ framework, downSince: isNeeded ? connection.since : null }];
  });
}

/** By the cluster's name. Only the store of the services counts, because any principal can have one of that name. */
export function kubernetesSummaries(state: ClusterState): ReadonlyMap<string, KubernetesSummary> {
  const owner = findStoreByName(state, SERVICES_FRAMEWORK)?.owner;
  const store = owner === undefined ? undefined : findStore(state.stores, { owner, name: KUBERNETES_STORE });
  const summaries = new Map<string, KubernetesSummary>();
  for (const { spec } of store === undefined ? [] : state.frameworks.values()) {
    const name = spec.name.slice(spec.name.indexOf("-") + 1);
    const entry = isKubernetes(spec.name) ? store?.entries.get(SUMMARY_KEY_PREFIX + name) : undefined;
    const summary = entry && parseSummary(entry.value);
    if (summary !== undefined) summaries.set(name, summary);
  }
  return summaries;
}

function hasWork(state: ClusterState, { spec, tasks, unreachableTasks }: Framework): boolean {
  return tasks.size + unreachableTasks.size > 0 || hasStoredWork(state, spec.name);
}

/** Services, jobs and Kubernetes clusters need their framework even while they have no task. */
function hasStoredWork(state: ClusterState, name: string): boolean {
  for (const key of findStoreByName(state, name)?.entries.keys() ?? [])
    if (isStoredWork(name, key)) return true;
  return false;
}
