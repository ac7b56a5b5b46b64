// The kinds of objects that running pods depend on, and how the API server stores them.
import protobuf from "protobufjs";
import type { Manifest } from "../client/types.ts";
import type { KeyValue } from "../etcd/messages.ts";

export interface Kind {
  readonly apiVersion: string;
  readonly kind: string;
  readonly resource: string;
  /**
   * - `workload`: the current version is kept, because a controller would stop pods to return to the backup's.
   * - `binding`: the current version is kept, because it says where a pod or its data is.
   * - `input`: it is added only if the backup lacks it.
   * - `derived`: only the current objects are kept, because their controller stops if a generation goes back. Those without
   *   an owner are a user's, and stay as in the backup.
   */
  readonly role: "workload" | "binding" | "input" | "derived";
}

function pluralOf(kind: string): string {
  return `${kind.toLowerCase().replace(/y$/, "ie")}s`;
}

function kindsOf(apiVersion: string, role: Kind["role"], names: readonly string[]): readonly Kind[] {
  return names.map((kind) => ({ apiVersion, kind, resource: pluralOf(kind), role }));
}

export const KINDS: readonly Kind[] = [
  ...kindsOf("v1", "workload", ["Pod", "ReplicationController"]),
  ...kindsOf("apps/v1", "workload", [
    "Deployment",
    "ReplicaSet",
    "StatefulSet",
    "DaemonSet",
    "ControllerRevision",
  ]),
  ...kindsOf("batch/v1", "workload", ["Job", "CronJob"]),
  // A pod that is newer than the backup would otherwise run on without its isolation.
  ...kindsOf("networking.k8s.io/v1", "workload", ["NetworkPolicy"]),
  ...kindsOf("v1", "binding", ["Node", "PersistentVolume", "PersistentVolumeClaim"]),
  ...kindsOf("v1", "input", ["Namespace", "ServiceAccount", "ConfigMap", "Secret"]),
  ...kindsOf("discovery.k8s.io/v1", "derived", ["EndpointSlice"]),
];

export function hasRole(key: string, role: Kind["role"]): boolean {
  return KINDS.some((each) => each.role === role && key.startsWith(prefixOf(each.kind)));
}

/** The resources whose keys do not have their name. */
const DIRECTORIES: Readonly<Record<string, string>> = {
  Node: "minions",
  ReplicationController: "controllers",
};

export function prefixOf(kind: string): string {
  return `/registry/${DIRECTORIES[kind] ?? pluralOf(kind)}/`;
}

export function keyOf({ kind, metadata: { namespace, name } }: Manifest): string {
  return `${prefixOf(kind)}${namespace === undefined ? "" : `${namespace}/`}${name}`;
}

/** The fields of a stored object that the adoption reads. Only a pod has `spec` and `status`. */
export interface StoredObject {
  readonly metadata: Manifest["metadata"];
  readonly spec?: { readonly nodeName?: string };
  readonly status?: { readonly phase?: string };
}

/** Precedes Kubernetes' protobuf envelope. */
const MAGIC = "k8s\0";

const { root } = protobuf.parse(`syntax = "proto2";
  message Owner {
    optional string kind = 1; optional string name = 3; optional string uid = 4; optional string apiVersion = 5;
    optional bool controller = 6; optional bool blockOwnerDeletion = 7;
  }
  message Metadata {
    optional string name = 1; optional string generateName = 2; optional string namespace = 3; optional string uid = 5;
    map<string, string> labels = 11; repeated Owner ownerReferences = 13;
  }
  message Object { optional Metadata metadata = 1; }
  message PodSpec { optional string nodeName = 10; }
  message PodStatus { optional string phase = 1; }
  message Pod { optional Metadata metadata = 1; optional PodSpec spec = 2; optional PodStatus status = 3; }
  message ObjectEnvelope { optional Object object = 2; }
  message PodEnvelope { optional Pod object = 2; }`);

/** Undefined unless the value is an object, in protobuf or JSON. */
export function decodeObject({ key, value }: Pick<KeyValue, "key" | "value">): StoredObject | undefined {
  const type = root.lookupType(key.toString().startsWith(prefixOf("Pod")) ? "PodEnvelope" : "ObjectEnvelope");
  try {
    const object =
      value.toString("latin1", 0, MAGIC.length) === MAGIC
        ? type.toObject(type.decode(value.subarray(MAGIC.length))).object
        : JSON.parse(value.toString());
    return object.metadata === undefined ? undefined : object;
  } catch {
    return undefined;
  }
}

/** The API server reads JSON as well, and converts the object to protobuf at its next update. */
export function encodeObject({ metadata: { resourceVersion: _, ...metadata }, ...object }: Manifest): Buffer {
  return Buffer.from(JSON.stringify({ ...object, metadata }));
}
