// The requests that a node makes about its own pods, with the rights of `system:node:NAME`.
import type { PlatformClock } from "../../sdk/index.ts";
import { hasStatus, type KubernetesClient, podPath, withQuery } from "../client/client.ts";
import { disruptionCondition } from "../client/disruption.ts";
import { eventFields } from "../client/events.ts";
import type { Pod } from "../client/types.ts";
import type { PodApi, PodId } from "./pod-tasks.ts";

export function podsOfNode(nodeName: string): string {
  return withQuery("/api/v1/pods", { fieldSelector: `spec.nodeName=${nodeName}` });
}

export function createPodApi(client: KubernetesClient, nodeName: string, clock: PlatformClock): PodApi {
  return {
    // A node may not GET a pod that is not bound to it.
    async isBound({ namespace, name, uid }) {
      const fieldSelector = `spec.nodeName=${nodeName},metadata.name=${name}`;
      const path = withQuery(`/api/v1/namespaces/${namespace}/pods`, { fieldSelector });
      const { items } = await client.list<Pod>(path);
      return items.some((pod) => pod.metadata.uid === uid);
    },
    async evict(pod, graceSeconds) {
      const eviction = {
        apiVersion: "policy/v1",
        kind: "Eviction",
        metadata: { namespace: pod.namespace, name: pod.name },
        deleteOptions: deleteOptions(pod, graceSeconds),
      };
      await client.create(`${podPath(pod)}/eviction`, eviction).catch(ignoreGone);
    },
    delete: (pod, graceSeconds) =>
      client.delete(podPath(pod), deleteOptions(pod, graceSeconds)).catch(ignoreGone),
    async markDisrupted(pod, cause) {
      const conditions = [disruptionCondition(cause, clock.wallMs())];
      await client
        .request("PATCH", `${podPath(pod)}/status`, {
          body: { metadata: { uid: pod.uid }, status: { conditions } },
          contentType: "application/strategic-merge-patch+json",
        })
        .catch(ignoreGone);
    },
    async recordEvent({ namespace, name, uid }, reason, message) {
      const pod = { apiVersion: "v1", kind: "Pod", namespace, name, uid };
      await client.create(`/api/v1/namespaces/${namespace}/events`, {
        ...eventFields(pod, { type: "Warning", reason, message }, clock.wallMs()),
        metadata: { generateName: `${uid}.` },
        source: { component: "tepui", host: nodeName },
      });
    },
  };
}

/** The precondition spares a StatefulSet's new pod of the same name. */
function deleteOptions({ uid }: PodId, gracePeriodSeconds: number): object {
  return { gracePeriodSeconds, preconditions: { uid } };
}

function ignoreGone(error: unknown): void {
  if (!hasStatus(error, 404, 409)) throw error;
}
