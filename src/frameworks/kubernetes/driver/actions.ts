// The API calls for the core's actions.

import { type KubernetesClient, podPath } from "../client/client.ts";
import { type DisruptionCause, disruptionCondition, isDisrupted } from "../client/disruption.ts";
import { eventOf } from "../client/events.ts";
import type { Node, Pod } from "../client/types.ts";
import type { Labels } from "../core/selectors.ts";
import { ORPHAN_LABEL } from "../restore/merge.ts";

const RETRY_ANNOTATION = "tepui.io/offered-at";

/** Any change of a pod makes kube-scheduler try it again. */
export async function retryPod(client: KubernetesClient, { metadata }: Pod, wallMs: number): Promise<void> {
  const annotations = { [RETRY_ANNOTATION]: new Date(wallMs).toISOString() };
  await client.patch(podPath(metadata), { metadata: { uid: metadata.uid, annotations } });
}

export function isAdoptedOrphan({ metadata: { labels, ownerReferences = [] } }: Pod): boolean {
  return labels?.[ORPHAN_LABEL] !== undefined && ownerReferences.length > 0;
}

export async function removeOrphanLabel(client: KubernetesClient, { metadata }: Pod): Promise<void> {
  await client.patch(podPath(metadata), {
    metadata: { uid: metadata.uid, labels: { [ORPHAN_LABEL]: null } },
  });
}

const NODE_LOST: DisruptionCause = { reason: "NodeLost", message: "The node's executor or agent is gone" };

/** Does what Kubernetes' pod garbage collector would do a minute later. */
export async function removePod(client: KubernetesClient, pod: Pod, wallMs: number): Promise<void> {
  const { metadata, status } = pod;
  const { uid, resourceVersion } = metadata;
  if (status?.phase !== "Succeeded" && status?.phase !== "Failed") {
    const condition = isDisrupted(pod) ? {} : { conditions: [disruptionCondition(NODE_LOST, wallMs)] };
    await client.request("PATCH", `${podPath(metadata)}/status`, {
      // The version keeps a pod that has just succeeded from being marked as failed.
      body: { metadata: { resourceVersion }, status: { phase: "Failed", ...condition, ...NODE_LOST } },
      contentType: "application/strategic-merge-patch+json",
    });
  }
  await client.delete(podPath(metadata), { gracePeriodSeconds: 0, preconditions: { uid } });
}

/** The kubelet adds the status, and the labels of its platform. */
export async function createNode(client: KubernetesClient, name: string, labels: Labels): Promise<void> {
  const metadata = { name, labels: { ...labels, "kubernetes.io/hostname": name } };
  await client.create("/api/v1/nodes", { apiVersion: "v1", kind: "Node", metadata });
}

/** The version spares a Node that a user has just changed. */
export function removeNode(client: KubernetesClient, { metadata }: Node): Promise<void> {
  const { name, uid, resourceVersion } = metadata;
  return client.delete(`/api/v1/nodes/${name}`, { preconditions: { uid, resourceVersion } });
}

export async function labelNode(client: KubernetesClient, node: Node, metadata: object): Promise<void> {
  const { name, resourceVersion } = node.metadata;
  await client.patch(`/api/v1/nodes/${name}`, { metadata: { ...metadata, resourceVersion } });
}

/** Kubernetes would take most of a minute to notice. */
export async function markNodeStopped(client: KubernetesClient, { metadata }: Node): Promise<void> {
  const message = "Tepui starts this node when a pod needs it";
  const conditions = [{ type: "Ready", status: "False", reason: "NodeStopped", message }];
  await client.request("PATCH", `/api/v1/nodes/${metadata.name}/status`, {
    body: { metadata: { resourceVersion: metadata.resourceVersion }, status: { conditions } },
    contentType: "application/strategic-merge-patch+json",
  });
}

/** Replaces the pod's earlier warning of that reason. */
export async function warnPod(
  client: KubernetesClient,
  pod: Pod,
  warning: { readonly reason: string; readonly message: string },
  wallMs: number,
): Promise<void> {
  await client.apply(
    eventOf("Pod", pod, { type: "Warning", ...warning }, wallMs, `.${warning.reason.toLowerCase()}`),
  );
}

export async function bindPod(
  client: KubernetesClient,
  metadata: Pick<Pod["metadata"], "namespace" | "name" | "uid">,
  nodeName: string,
): Promise<void> {
  const target = { apiVersion: "v1", kind: "Node", name: nodeName };
  await client.create(`${podPath(metadata)}/binding`, {
    apiVersion: "v1",
    kind: "Binding",
    metadata,
    target,
  });
}
