// Keeps the Node objects in step with the nodes, and removes the pods of nodes that no longer exist.
import type { Node, Pod } from "../client/types.ts";
import { REPEAT_MS } from "./limits.ts";
import { daemonNodeOf, hasEnded, nodesByName } from "./lookups.ts";
import type { Executor, KubernetesAction, State, Step } from "./model.ts";
import { agentLabelsPatch, isCustomized, looksReady, toleratesStop } from "./node-objects.ts";

export function superviseObjects({ state, now, actions }: Step): void {
  if (now < state.keepsOrphansUntil) return;
  const nodes = nodesByName(state);
  const request = ({ metadata: { uid } }: Pod | Node, action: KubernetesAction | undefined): void => {
    if (action === undefined || now < (state.requestedAt.get(uid) ?? -Infinity) + REPEAT_MS) return;
    state.requestedAt.set(uid, now);
    actions.push(action);
  };
  for (const [name, node] of state.nodeObjects) request(node, actionFor(node, nodes.get(name)));
  for (const pod of state.pods.values()) {
    const nodeName = pod.spec.nodeName ?? stoppedNodeOfDaemon(state, pod) ?? "";
    const awaitsKubelet = !hasEnded(pod) || (pod.metadata.deletionGracePeriodSeconds ?? 0) > 0;
    if (nodeName !== "" && !nodes.has(nodeName) && awaitsKubelet) request(pod, { kind: "remove-pod", pod });
  }
}

function actionFor(node: Node, executor: Executor | undefined): KubernetesAction | undefined {
  if (executor !== undefined) {
    const metadata = agentLabelsPatch(node, executor.record.labels);
    return metadata && { kind: "label-node", node, metadata };
  }
  if (!isCustomized(node)) return { kind: "remove-node", node };
  return looksReady(node) ? { kind: "mark-node-stopped", node } : undefined;
}

/** A DaemonSet replaces the pod that a stopping node evicts, and would leave it pending for as long as the Node exists. */
function stoppedNodeOfDaemon(state: State, pod: Pod): string | undefined {
  const node = daemonNodeOf(state, pod);
  return node === undefined || looksReady(node) || toleratesStop(pod) ? undefined : node.metadata.name;
}
