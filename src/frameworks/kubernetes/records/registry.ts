// The records in the list of Kubernetes clusters.

import { skips } from "../../runtime/records/causes.ts";
import { type RecordTypes, recordType } from "../../runtime/records/codec.ts";
import {
  anyObject,
  boolean,
  constant,
  dictionary,
  list,
  nullable,
  number,
  record,
  string,
  strings,
} from "../../runtime/records/schemas.ts";
import type { KubernetesSummary, PodReason } from "../core/summary.ts";
import type { ClusterSpec } from "../model.ts";

export interface ClusterRecord {
  readonly spec: ClusterSpec;
  /** Set once the deletion has started. */
  readonly deletion?: { readonly volumes: boolean };
}

/** The right of one user or token to use its kubeconfigs. */
export interface Grant {
  readonly id: string;
  /** See `Rights.holder`. */
  readonly holder: object;
  readonly expiresAtMs: number;
}

export interface Grants {
  readonly valid: readonly Grant[];
  /** Counts the grants that have ended before their expiry. */
  readonly revocations: number;
}

const download = record<NonNullable<ClusterSpec["programs"]["downloads"]["kubelet"]>>(
  { uri: string, sha256: string },
  {},
);

const spec = record<ClusterSpec>(
  {
    name: string,
    createdAt: number,
    role: string,
    replicas: constant(1, 3),
    programs: record({ downloads: dictionary(download) }, { directory: string }),
    generation: number,
    serviceRange: string,
    nodePortRange: string,
    pauseImage: string,
    nodeIdleTimeoutMs: number,
  },
  {
    createdBy: string,
    etcd: record({ servers: strings }, { ca: string, cert: string, key: string }),
    minNodes: number,
    addOns: record(
      {},
      { "metrics-server": record({ image: string }, {}), traefik: record({ image: string }, {}) },
    ),
  },
);

const grant = record<Grant>({ id: string, holder: anyObject, expiresAtMs: number }, {});

const pod = record<PodReason>(
  { name: string, cpus: number, mem: number, priority: number, createdAt: nullable(number), reason: string },
  { volumes: strings },
);

const summary = record<KubernetesSummary>(
  { minNodes: number, addOns: strings, store: nullable(record({ usedMb: number, quotaMb: number }, {})) },
  { pendingPods: record({ listed: list(pod), unlisted: number }, {}), skips },
);

/** Each key is the kind, a slash and the cluster's name. */
export interface RegistryRecords {
  readonly cluster: ClusterRecord;
  readonly "api-servers": readonly string[];
  readonly gateways: readonly string[];
  /** The latest user who has requested one. */
  readonly kubeconfig: string;
  readonly grants: Grants;
  readonly summary: KubernetesSummary;
}

export const REGISTRY_RECORDS: RecordTypes<RegistryRecords> = {
  cluster: recordType(record({ spec }, { deletion: record({ volumes: boolean }, {}) })),
  "api-servers": recordType(strings),
  gateways: recordType(strings),
  kubeconfig: recordType(string),
  grants: recordType(record({ valid: list(grant), revocations: number }, {})),
  summary: recordType(summary),
};
