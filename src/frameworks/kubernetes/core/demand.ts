// States waiting pods and replicas as demand. Each pod is stated by its name, so that `tepui why` finds it.
import { DEMANDS_MAX, type Demand, type DisruptionBudgets } from "../../sdk/pure.ts";
import type { Node } from "../client/types.ts";
import { frameworkNameOf } from "../model.ts";
import { agentConstraintsOf, labelledNodesFor, ON_CLUSTER_NETWORK, oneOf } from "./constraints.ts";
import { POD_NEW_NODE_DEMAND_MS } from "./limits.ts";
import { executorsOf, isActive, missingNodes, nameOf, podNameOf, waitingPods } from "./lookups.ts";
import type { Executor, PendingPod, Step } from "./model.ts";
import { admits, isCordoned } from "./node-objects.ts";
import { sumOf } from "./pod-size.ts";
import { missingReplicas } from "./replicas.ts";
import { AGENT_ID, allowsNode } from "./selectors.ts";
import { suitsNode } from "./sites.ts";
import { EXECUTOR_SIZES, POD_TASK_PREFIX } from "./task-info.ts";
import { mayStartNode } from "./waiting-pods.ts";

type Context = Pick<Step, "state" | "ports" | "now">;

/** Only pods can be preempted. The node's executor applies Kubernetes' own disruption budgets. */
export const BUDGETS: DisruptionBudgets = {
  budgets: [{ name: "pods", taskIdPrefixes: [POD_TASK_PREFIX], minHealthy: 0 }],
  protectOtherTasks: true,
};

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
  if (missingNodes(state) > 0)
    demands.push({
      name: `${frameworkNameOf(state.spec.name)} nodes`,
      count: missingNodes(state),
      resources: EXECUTOR_SIZES.node.scalars,
      constraints: [[ON_CLUSTER_NETWORK]],
      excludedAgentIds: closedAgents(context, nodes, isCordoned),
    });
  let longWaiting: PendingPod | undefined;
  for (const pending of waitingPods(state).slice(0, DEMANDS_MAX)) {
    const candidates = nodes.filter((node) => isCandidate(context, pending, node));
    if (candidates.length > 0) demands.push(demandOnNodes(context, pending, candidates));
    if (!mayStartNode(context, pending) || nodes.some((node) => isUnusedBy(context, pending, node))) continue;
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

function demandOnNodes(context: Context, pending: PendingPod, nodes: readonly Executor[]): Demand {
  return {
    ...common(context, pending),
    resources: pending.size.scalars,
    constraints: [[oneOf(nodes.map(({ record }) => record.hostname))]],
  };
}

function demandWithNode(context: Context, pending: PendingPod, nodes: readonly Executor[]): Demand {
  const { pod, size } = pending;
  const { agentId } = context.ports.volumesOf(pod);
  const labelled = labelledNodesFor(context.state, pod);
  // `tepui why` names the excluded agents, so those that the constraints rule out are left to them.
  const isSelected = (node: Executor) =>
    labelled.includes(nameOf(node)) || allowsNode(pod, node.record.hostname, node.record.labels);
  return {
    ...common(context, pending),
    ...(agentId === null ? {} : { agentId }),
    resources: sumOf(size, EXECUTOR_SIZES.node).scalars,
    constraints: agentConstraintsOf(context.state, pod),
    excludedAgentIds: closedAgents(
      context,
      nodes.filter(isSelected),
      (node) => !admits(node, pod) && allowsNode(pod, node.metadata.name, node.metadata.labels ?? {}),
    ),
  };
}

/** The agents that have a node, or on which one would be of no use. */
function closedAgents(
  { state, ports }: Context,
  nodes: readonly Executor[],
  isClosed: (node: Node) => boolean,
): readonly string[] {
  const closed = [...state.nodeObjects.values()].filter(isClosed);
  return [
    ...new Set([
      ...nodes.map(({ record }) => record.agentId),
      ...closed.flatMap(({ metadata }) => metadata.labels?.[AGENT_ID] ?? []),
      ...ports.foreignAgents(),
    ]),
  ];
}

function common(context: Context, { pod, size }: PendingPod): Omit<Demand, "resources"> {
  const ports = size.ports.filter((port) => !context.ports.ownsPort(port));
  return { name: podNameOf(pod), ports, priority: pod.spec.priority ?? 0, preemptible: true };
}
