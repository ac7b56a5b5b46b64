// Looks up pending services and jobs directly in a cluster state, for callers without a read replica.
import { diagnoseByName, findPendingWorkload, type PendingWorkload } from "../../history/index.ts";
import type { ClusterState } from "../../state/model.ts";
import { historyQueryHelpers } from "../read-replica/query-helpers.ts";

export { BUILT_IN_FRAMEWORKS, formatResourceRequest, type PendingWorkload } from "../../history/index.ts";

export function findPendingWorkloadByName(state: ClusterState, name: string): PendingWorkload | null {
  return findPendingWorkload(state, name, historyQueryHelpers.inflate);
}

export function findDiagnoses(state: ClusterState, name: string): ReturnType<typeof diagnoseByName> {
  return diagnoseByName(state, name, historyQueryHelpers.inflate);
}
