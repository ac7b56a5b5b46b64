// Decides which writes may exceed a cluster's quota. Each priority has one more share of headroom than the one below it, so
// users' objects cannot block Kubernetes' controllers, and neither can block the control plane or a deletion.
import protobuf from "protobufjs";
import { sizeOf } from "./keyspace.ts";
import { ETCD_QUOTA_BYTES_MAX, FULL_STORE_GROWTH_BYTES_MAX, QUOTA_HEADROOM_BYTES } from "./limits.ts";
import type { KeyValue } from "./messages.ts";

export const PRIORITY = { user: 0, controller: 1, podStatus: 2, controlPlane: 3, deletion: 4 } as const;

type Priority = (typeof PRIORITY)[keyof typeof PRIORITY];

const CONTROL_PLANE_KEYS = [
  /^compact_rev_key$/,
  /^\/registry\/(minions|csinodes|masterleases|ranges|servicecidrs|flowschemas|prioritylevelconfigurations)\//,
  /^\/registry\/(leases|serviceaccounts|roles|rolebindings)\/(kube-system|kube-node-lease)\//,
  /^\/registry\/(endpointslices|services\/\w+)\/(default\/kubernetes|kube-system\/kube-dns)(-|$)/,
  // A new version of Kubernetes or Tepui creates these when it starts, and fails otherwise.
  /^\/registry\/(clusterrole(binding)?s|\w+admissionpolic\w+)\/(system:|tepui[:-])/,
  /^\/registry\/apiregistration\.k8s\.io\/apiservices\//,
];
/** What Kubernetes creates by itself to keep existing workloads running. */
const CONTROLLER_KEYS =
  /^\/registry\/(leases|endpointslices|services\/endpoints|ipaddresses|persistentvolumes)\//;
const PODS = "/registry/pods/";

export function priorityOf(name: string, before: KeyValue | undefined, after: KeyValue): Priority {
  if (CONTROL_PLANE_KEYS.some((pattern) => pattern.test(name))) return PRIORITY.controlPlane;
  if (before === undefined) {
    const isReplica = name.startsWith(PODS) && metadataOf(after).ownerReferences !== undefined;
    return isReplica || CONTROLLER_KEYS.test(name) ? PRIORITY.controller : PRIORITY.user;
  }
  if (sizeOf(after) - sizeOf(before) > FULL_STORE_GROWTH_BYTES_MAX) return PRIORITY.user;
  if (metadataOf(after).deletionTimestamp !== undefined)
    return metadataOf(before).deletionTimestamp === undefined ? PRIORITY.deletion : PRIORITY.controlPlane;
  return name.startsWith(PODS) ? PRIORITY.podStatus : PRIORITY.controller;
}

/** The start of a deletion needs no bound, because it happens once for each object. */
export function quotaOf(priority: Priority): number {
  return priority === PRIORITY.deletion
    ? Number.POSITIVE_INFINITY
    : ETCD_QUOTA_BYTES_MAX + priority * QUOTA_HEADROOM_BYTES;
}

/** Precedes Kubernetes' protobuf envelope. Custom resources are JSON. */
const MAGIC = "k8s\0";

const ENVELOPE = protobuf
  .parse(`syntax = "proto2";
    message Metadata { optional bytes deletionTimestamp = 9; repeated bytes ownerReferences = 13; }
    message Object { optional Metadata metadata = 1; }
    message Envelope { optional Object object = 2; }`)
  .root.lookupType("Envelope");

function metadataOf({ value }: KeyValue): { deletionTimestamp?: unknown; ownerReferences?: unknown } {
  try {
    const object =
      value.toString("latin1", 0, MAGIC.length) === MAGIC
        ? ENVELOPE.toObject(ENVELOPE.decode(value.subarray(MAGIC.length))).object
        : JSON.parse(value.toString());
    return object.metadata ?? {};
  } catch {
    return {};
  }
}
