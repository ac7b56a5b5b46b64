// Looks up pending services and jobs directly in a cluster state, for callers without a read replica.
import { diagnoseByName, findPendingWorkload, type PendingWorkload, queueView } from "../../history/index.ts";
import type { ClusterState } from "../../state/model.ts";
import { historyQueryHelpers } from "../read-replica/query-helpers.ts";

export {
  BUILT_IN_FRAMEWORKS,
  formatResourceRequest,
  type PendingWorkload,
  type QueuePage,
  type QueueRow,
} from "../../history/index.ts";

export function findPendingWorkloadByName(state: ClusterState, name: string): PendingWorkload | null {
  return findPendingWorkload(state, name, historyQueryHelpers.inflate);
}

export function findDiagnoses(
  state: ClusterState,
  name: string,
  wallMs?: number,
): ReturnType<typeof diagnoseByName> {
  return diagnoseByName(state, name, historyQueryHelpers.inflate, wallMs);
}

/** @param now wall-clock time */
export function findQueued(
  state: ClusterState,
  now: number,
  only: Readonly<Record<string, string>>,
  limit: number,
) {
  return queueView(state, now, { only, limit }, historyQueryHelpers.inflate);
}
