// States waiting pods and replicas as demand. Each pod is stated by its name, so that `tepui why` finds it.
import { CLUSTER_NETWORK, NETWORK_ATTRIBUTE } from "../../../contract/cluster-network.ts";
import { DEMANDS_MAX, type Demand, type DisruptionBudgets } from "../../sdk/pure.ts";
import { frameworkNameOf } from "../model.ts";
import { POD_NEW_NODE_DEMAND_MS } from "./limits.ts";
import { executorsOf, isActive, nameOf, podNameOf, suitsNode, waitingPods } from "./lookups.ts";
import type { Executor, PendingPod, Step } from "./model.ts";
import { sumOf } from "./pod-size.ts";
import { missingReplicas } from "./replicas.ts";
import { constraintsOf } from "./selectors.ts";
import { EXECUTOR_SIZES, POD_TASK_PREFIX } from "./task-info.ts";
import { mayStartNode } from "./waiting-pods.ts";

type Context = Pick<Step, "state" | "ports" | "now">;

/** Only pods can be preempted. The node's executor applies Kubernetes' own disruption budgets. */
export const BUDGETS: DisruptionBudgets = {
  budgets: [{ name: "pods", taskIdPrefixes: [POD_TASK_PREFIX], minHealthy: 0 }],
  protectOtherTasks: true,
};

const ON_CLUSTER_NETWORK = { attribute: NETWORK_ATTRIBUTE, equals: CLUSTER_NETWORK };

export function demandOf(context: Context): readonly Demand[] {
  const { state, now } = context;
  const nodes = executorsOf(state, "node").filter(isActive);
  const demands: Demand[] = [
    {
      name: `${frameworkNameOf(state.spec.name)} control plane`,
      count: missingReplicas(state),
      resources: EXECUTOR_SIZES["control-plane"].scalars,
      constraints: [[ON_CLUSTER_NETWORK]],
    },
  ];
  let longWaiting: PendingPod | undefined;
  for (const pending of waitingPods(state).slice(0, DEMANDS_MAX)) {
    const candidates = nodes.filter((node) => isCandidate(context, pending, node));
    if (candidates.length > 0) demands.push(demandOnNodes(pending, candidates));
    if (!mayStartNode(now, pending) || nodes.some((node) => isUnusedBy(context, pending, node))) continue;
    if (candidates.length === 0) demands.push(demandWithNode(context, pending, nodes));
    else if (now >= pending.since + POD_NEW_NODE_DEMAND_MS) longWaiting ??= pending;
  }
  // Nothing may be preemptible on the nodes' agents. One more node then opens another agent to all waiting pods.
  if (longWaiting !== undefined && nodes.every(({ readySince }) => readySince !== undefined))
    demands.push({
      ...demandWithNode(context, longWaiting, nodes),
      name: `node for ${podNameOf(longWaiting.pod)}`,
    });
  return demands;
}

function isCandidate(context: Context, { pod, refusedOn = [] }: PendingPod, node: Executor): boolean {
  return node.readySince === undefined ? suitsNode(context, pod, node) : refusedOn.includes(nameOf(node));
}

/** kube-scheduler has rejected an empty node for a reason of its own, so the pod will start no other. */
function isUnusedBy(context: Context, pending: PendingPod, node: Executor): boolean {
  const isEmpty = node.idleSince !== undefined;
  return isEmpty && !isCandidate(context, pending, node) && suitsNode(context, pending.pod, node);
}

function demandOnNodes(pending: PendingPod, nodes: readonly Executor[]): Demand {
  const matches = nodes.map(({ record }) => record.hostname.replaceAll(/[^\w-]/g, "\\$&")).join("|");
  return {
    ...common(pending),
    resources: pending.size.scalars,
    constraints: [[{ agent: "hostname", matches }]],
  };
}

function demandWithNode({ ports }: Context, pending: PendingPod, nodes: readonly Executor[]): Demand {
  const { agentId } = ports.volumesOf(pending.pod);
  return {
    ...common(pending),
    ...(agentId === null ? {} : { agentId }),
    resources: sumOf(pending.size, EXECUTOR_SIZES.node).scalars,
    constraints: constraintsOf(pending.pod).map((group) => [...group, ON_CLUSTER_NETWORK]),
    excludedAgentIds: [...nodes.map(({ record }) => record.agentId), ...ports.foreignAgents()],
  };
}

function common({ pod, size }: PendingPod): Omit<Demand, "resources"> {
  return { name: podNameOf(pod), ports: size.ports, priority: pod.spec.priority ?? 0, preemptible: true };
}
