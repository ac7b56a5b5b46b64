// What the core reports about a cluster.
import { executorsOf, isUnbound, podNameOf, waitingPods } from "./lookups.ts";
import type { Executor, Failure, State } from "./model.ts";
import { isControlPlaneUpToDate } from "./replicas.ts";

export interface ExecutorStatus {
  readonly executorId: string;
  readonly agentId: string;
  readonly hostname: string;
  readonly generation: number;
  readonly state: "starting" | "ready" | "stopping" | "unreachable";
  /** `host:port`, for a replica. */
  readonly apiServer?: string;
  /** The number of pods that hold a task on it. */
  readonly pods: number;
  /** From the executor's latest status update. */
  readonly message?: string;
}

export interface CoreStatus {
  readonly replicas: readonly ExecutorStatus[];
  readonly nodes: readonly ExecutorStatus[];
  readonly pods: { readonly running: number; readonly waiting: number };
  /** The last failure on each agent since an executor of that kind last became ready. */
  readonly failures: readonly Omit<Failure, "agentId" | "retryAt" | "isSuperseded">[];
  /** Whether all replicas are ready, and all replicas and nodes have the spec's generation. */
  readonly isUpToDate: boolean;
}

export function statusOf(state: State): CoreStatus {
  const counts = new Map<string, number>();
  for (const { agentId } of state.latestTasks.values()) counts.set(agentId, (counts.get(agentId) ?? 0) + 1);
  const nodes = executorsOf(state, "node").map((node) =>
    executorStatusOf(node, counts.get(node.record.agentId)),
  );
  return {
    replicas: executorsOf(state, "control-plane").map((replica) => executorStatusOf(replica)),
    nodes,
    pods: {
      running: [...state.latestTasks.values()].filter(({ isRunning }) => isRunning).length,
      waiting: [...state.pods].filter(([uid, pod]) => isUnbound(pod) && !state.latestTasks.has(uid)).length,
    },
    failures: [...state.failures.values()]
      .filter(({ isSuperseded }) => !isSuperseded)
      .map(({ retryAt: _, agentId: _id, ...failure }) => failure),
    isUpToDate:
      isControlPlaneUpToDate(state) && nodes.every(({ generation }) => generation === state.spec.generation),
  };
}

/** The pods for which kube-scheduler has found no node, with the names of their demand. */
export function waitingPodsOf(state: State) {
  return waitingPods(state).map(({ pod }) => ({ pod, name: podNameOf(pod) }));
}

function executorStatusOf(executor: Executor, pods = 0): ExecutorStatus {
  const { record, message } = executor;
  const { id: executorId, agentId, hostname, generation, apiServer } = record;
  return {
    executorId,
    agentId,
    hostname,
    generation,
    pods,
    state: stateOf(executor),
    ...(apiServer === undefined ? {} : { apiServer }),
    ...(message === undefined ? {} : { message }),
  };
}

function stateOf({ record, unreachableSince, readySince, isHealthy }: Executor): ExecutorStatus["state"] {
  if (unreachableSince !== undefined) return "unreachable";
  if (record.goal === "stopping") return "stopping";
  return (record.kind === "node" ? readySince !== undefined : isHealthy) ? "ready" : "starting";
}
