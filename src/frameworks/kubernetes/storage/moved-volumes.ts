// Makes the PersistentVolumes of waiting pods follow their named volumes to other agents.
import type { VolumeInfo } from "../../../contract/named-volumes.ts";
import type { KubernetesClient } from "../client/client.ts";
import { nodeNameOf } from "../model.ts";
import { AGENT_ANNOTATION, nodeAffinityOf, PERSISTENT_VOLUMES, type ProvisionedVolume } from "./objects.ts";

/** A node affinity cannot be changed, so the object is replaced. Kubernetes binds its claim to it again. */
export async function followVolume(
  client: KubernetesClient,
  name: string,
  { agentId, hostname }: VolumeInfo,
): Promise<void> {
  const path = `${PERSISTENT_VOLUMES}/${name}`;
  const current = await client.get<ProvisionedVolume>(path);
  if (current === undefined || current.metadata.annotations?.[AGENT_ANNOTATION] === agentId) return;
  const { uid, labels, annotations } = current.metadata;
  await client.delete(path, { preconditions: { uid } });
  // A finalizer keeps a bound volume, and can be removed for good only from one that is being deleted.
  await client.patch(path, { metadata: { finalizers: null } });
  await client.create(PERSISTENT_VOLUMES, {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name, labels, annotations: { ...annotations, [AGENT_ANNOTATION]: agentId } },
    spec: { ...current.spec, nodeAffinity: nodeAffinityOf(nodeNameOf(hostname)) },
  });
}
