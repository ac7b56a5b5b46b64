// The Kubernetes objects of the StorageClass `tepui`.
import { isDnsName } from "../../../contract/cluster-network.ts";
import type { KubernetesObject, Manifest, NodeSelector } from "../client/types.ts";
import { parseQuantity } from "../core/quantity.ts";
import { type ClusterSpec, frameworkNameOf } from "../model.ts";
import { NODE_VOLUMES, STORAGE_CLASS } from "./claims.ts";

export const PERSISTENT_VOLUMES = "/api/v1/persistentvolumes";
export const PROVISIONER = "tepui/named-volume";
/** Kubernetes sets these two on a claim. */
export const PROVISIONER_ANNOTATION = "volume.kubernetes.io/storage-provisioner";
export const SELECTED_NODE_ANNOTATION = "volume.kubernetes.io/selected-node";
/** These two are on a PersistentVolume. */
export const VOLUME_ANNOTATION = "tepui/volume";
export const AGENT_ANNOTATION = "tepui/agent-id";

/** Keeps a volume's name within its limit of 200 characters. */
const CLAIM_NAME_CHARACTERS_MAX = 36;

export interface Claim extends KubernetesObject {
  readonly metadata: KubernetesObject["metadata"] & { readonly namespace: string };
  readonly spec: {
    readonly accessModes: readonly string[];
    readonly resources: { readonly requests: { readonly storage: string } };
    readonly storageClassName?: string;
    readonly volumeName?: string;
    readonly volumeMode?: string;
    readonly selector?: object;
    readonly dataSourceRef?: object;
    readonly volumeAttributesClassName?: string;
  };
  readonly status?: { readonly phase?: string; readonly capacity?: { readonly storage?: string } };
}

export interface ProvisionedVolume extends KubernetesObject {
  readonly spec: {
    readonly claimRef?: { readonly namespace: string; readonly name: string; readonly uid?: string };
    readonly csi?: object;
    readonly local?: { readonly path: string };
    readonly accessModes?: readonly string[];
    readonly capacity?: { readonly storage?: string };
    readonly storageClassName?: string;
    readonly nodeAffinity?: { readonly required?: NodeSelector };
    readonly persistentVolumeReclaimPolicy?: string;
  };
  readonly status?: { readonly phase?: string };
}

export interface StorageClass extends KubernetesObject {
  readonly provisioner: string;
  readonly volumeBindingMode?: string;
}

export const DEFAULT_STORAGE_CLASS: Manifest = {
  apiVersion: "storage.k8s.io/v1",
  kind: "StorageClass",
  metadata: { name: STORAGE_CLASS, annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
  provisioner: PROVISIONER,
  volumeBindingMode: "WaitForFirstConsumer",
  reclaimPolicy: "Delete",
  allowVolumeExpansion: true,
};

export type VolumeOwner = Pick<ClusterSpec, "name" | "role" | "createdAt">;

/** False for the volumes that an earlier cluster of the same name has left. */
export function isVolumeOf(cluster: VolumeOwner, name: string): boolean {
  return name.startsWith(volumePrefixOf(cluster)) && name.endsWith(volumeSuffixOf(cluster));
}

function volumeSuffixOf({ createdAt }: VolumeOwner): string {
  return `-${createdAt.toString(36)}`;
}

/** As in `platform/kubernetes-dev.`. */
function volumePrefixOf({ name, role }: VolumeOwner): string {
  const group = role.split("/")[0] ?? "";
  return `${isDnsName(group) ? group : "kubernetes"}/${frameworkNameOf(name)}.`;
}

/** The UID keeps a new claim of the same name from getting retained data. */
export function volumeNameOf(spec: VolumeOwner, { metadata }: Claim): string {
  const claim = `${metadata.namespace}.${metadata.name}`.slice(0, CLAIM_NAME_CHARACTERS_MAX);
  return `${volumePrefixOf(spec)}${claim}.${metadata.uid.replaceAll("-", "").slice(0, 12)}${volumeSuffixOf(spec)}`;
}

/** Whether the volume was made for a claim of this name. A name that fills the limit may be another claim's, cut short. */
export function isVolumeOfNamesake(spec: VolumeOwner, { metadata }: Claim, volume: string): boolean {
  const claim = `${metadata.namespace}.${metadata.name}`;
  if (claim.length >= CLAIM_NAME_CHARACTERS_MAX || !isVolumeOf(spec, volume)) return false;
  return volume.slice(volumePrefixOf(spec).length, volume.lastIndexOf(".")) === claim;
}

export function sizeMbOf({ spec }: Claim): number {
  return Math.ceil((parseQuantity(spec.resources.requests.storage) ?? 0) / 2 ** 20);
}

/** Whether a bound claim requests more than it has. */
export function needsExpansion({ spec, status }: Claim): boolean {
  const [requested = 0, capacity = requested] = [spec.resources.requests, status?.capacity].map(
    (each) => parseQuantity(each?.storage) ?? undefined,
  );
  return status?.phase === "Bound" && requested > capacity;
}

export function persistentVolumeNameOf({ metadata }: Claim): string {
  return `pvc-${metadata.uid}`;
}

/** Each rule is there twice: in CEL for the admission of claims of the default class, and as a function for all others. */
export const UNSUPPORTED_CLAIMS: readonly {
  readonly expression: string;
  readonly applies: (spec: Claim["spec"]) => boolean;
  readonly message: string;
}[] = [
  {
    expression: 'object.spec.accessModes.exists(mode, mode.endsWith("Many"))',
    applies: ({ accessModes }) => accessModes.some((mode) => mode.endsWith("Many")),
    message:
      "Tepui's named volumes are on one agent: ReadWriteMany and ReadOnlyMany are not supported. " +
      "Use ReadWriteOnce, which the pods of one node can share. For shared storage, create a PersistentVolume of the " +
      'type nfs and claim it with storageClassName: ""',
  },
  {
    expression: 'object.spec.?volumeMode.orValue("") == "Block"',
    applies: ({ volumeMode }) => volumeMode === "Block",
    message: "Tepui's named volumes are directories: volumeMode Block is not supported. Use Filesystem",
  },
  {
    expression: "has(object.spec.dataSourceRef)",
    applies: ({ dataSourceRef }) => dataSourceRef !== undefined,
    message: "Tepui's named volumes start empty: dataSource is not supported. Copy the data with a Job",
  },
  {
    expression: "has(object.spec.selector)",
    applies: ({ selector }) => selector !== undefined,
    message:
      'A claim with a selector cannot be provisioned. To select an existing PersistentVolume, set storageClassName: ""',
  },
  {
    expression: 'object.spec.?volumeAttributesClassName.orValue("") != ""',
    applies: ({ volumeAttributesClassName }) => Boolean(volumeAttributesClassName),
    message: "Tepui's named volumes have no attributes: remove volumeAttributesClassName",
  },
];

/** Returns why a named volume cannot satisfy the claim, or null. */
export function whyUnsupported({ spec }: Claim): string | null {
  return UNSUPPORTED_CLAIMS.find(({ applies }) => applies(spec))?.message ?? null;
}

interface Provisioned {
  readonly volume: string;
  readonly agentId: string;
  readonly nodeName: string;
  readonly reclaimPolicy: string;
}

/** The type `local`, unlike `hostPath`, lets the kubelet apply `fsGroup`. */
export function persistentVolumeOf(
  claim: Claim,
  { volume, agentId, nodeName, reclaimPolicy }: Provisioned,
): Manifest {
  const { namespace, name, uid } = claim.metadata;
  const { accessModes, resources, storageClassName } = claim.spec;
  return {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: {
      name: persistentVolumeNameOf(claim),
      annotations: {
        "pv.kubernetes.io/provisioned-by": PROVISIONER,
        [VOLUME_ANNOTATION]: volume,
        [AGENT_ANNOTATION]: agentId,
      },
    },
    spec: {
      accessModes,
      storageClassName,
      capacity: { storage: resources.requests.storage },
      claimRef: { apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name, uid },
      local: { path: `${NODE_VOLUMES}/${persistentVolumeNameOf(claim)}` },
      nodeAffinity: nodeAffinityOf(nodeName),
      persistentVolumeReclaimPolicy: reclaimPolicy,
    },
  };
}

export function nodeAffinityOf(nodeName: string): object {
  const onNode = { key: "kubernetes.io/hostname", operator: "In", values: [nodeName] };
  return { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } };
}
