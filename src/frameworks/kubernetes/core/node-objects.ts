// The Node objects. A Node is deleted with its node, unless a user has changed it: then it stays, not ready, and the next
// node on its agent takes it over.
import { parseJson } from "../../../kernel/text/json.ts";
import type { Node, Pod } from "../client/types.ts";
import type { Labels } from "./selectors.ts";
import { tolerates } from "./taints.ts";

/** The labels that the Node has from its agent, as JSON. All others are a user's. */
export const AGENT_LABELS_ANNOTATION = "tepui.io/agent-labels";

const KUBELET_LABEL = /^(beta\.)?kubernetes\.io\/(os|arch|hostname)$/;
const SYSTEM_ANNOTATION = /(^|\.)(kubernetes|k8s|tepui)\.io\//;
const NOT_READY = { key: "node.kubernetes.io/not-ready", effect: "NoSchedule" };
const UNREACHABLE = { key: "node.kubernetes.io/unreachable", effect: "NoSchedule" };
const CORDON = { key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" };

export function looksReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True") === true;
}

/** kube-controller-manager removes these taints some time after the Node has become ready. */
export function isSchedulable(node: Node): boolean {
  const isDown = node.spec?.taints?.some(({ key }) => key === NOT_READY.key || key === UNREACHABLE.key);
  return looksReady(node) && isDown !== true;
}

export function isCordoned(node: Node | undefined): boolean {
  return node?.spec?.unschedulable === true;
}

export function isCustomized(node: Node): boolean {
  const annotations = Object.keys(node.metadata.annotations ?? {});
  return (
    userTaintsOf(node).length > 0 ||
    Object.keys(userLabelsOf(node)).length > 0 ||
    annotations.some((key) => !SYSTEM_ANNOTATION.test(key))
  );
}

/** Whether the Node's cordon and taints admit the pod, once the Node is ready. */
export function admits(node: Node, pod: Pod): boolean {
  return userTaintsOf(node).every((taint) => taint.effect === "PreferNoSchedule" || tolerates(pod, taint));
}

/** A DaemonSet creates such a pod also for a Node whose node is stopped. */
export function toleratesStop(pod: Pod): boolean {
  return tolerates(pod, NOT_READY) || tolerates(pod, UNREACHABLE);
}

export function userLabelsOf(node: Node): Labels {
  const { labels = {} } = node.metadata;
  const own = agentLabelsOf(node) ?? labels;
  return Object.fromEntries(
    Object.entries(labels).filter(([key, value]) => own[key] !== value && !KUBELET_LABEL.test(key)),
  );
}

/**
 * A kubelet sets labels only on a Node that it creates.
 * @returns the merge patch of the Node's metadata that gives it these labels of its agent, or undefined if it has them
 */
export function agentLabelsPatch(node: Node, labels: Labels): object | undefined {
  const annotation = JSON.stringify(labels);
  if (node.metadata.annotations?.[AGENT_LABELS_ANNOTATION] === annotation) return undefined;
  const before = agentLabelsOf(node) ?? labels;
  const users = userLabelsOf(node);
  const changed = Object.keys({ ...before, ...labels }).filter(
    (key) => before[key] !== labels[key] && users[key] === undefined,
  );
  return {
    labels: Object.fromEntries(changed.map((key) => [key, labels[key] ?? null])),
    annotations: { [AGENT_LABELS_ANNOTATION]: annotation },
  };
}

function agentLabelsOf({ metadata }: Node): Labels | undefined {
  return (parseJson(metadata.annotations?.[AGENT_LABELS_ANNOTATION] ?? "") ?? undefined) as
    | Labels
    | undefined;
}

function userTaintsOf(node: Node) {
  const taints = (node.spec?.taints ?? []).filter(({ key }) => !key.startsWith("node.kubernetes.io/"));
  return isCordoned(node) ? [...taints, CORDON] : taints;
}
