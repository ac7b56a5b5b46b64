// Decides how the objects of a backup must change so that Kubernetes keeps the pods that run now, and starts no others.
import type { Manifest, Pod } from "../client/types.ts";
import { hasRole, keyOf, prefixOf, type StoredObject } from "./objects.ts";

export const ORPHAN_LABEL = "tepui.io/orphan";
const TEMPLATE_HASH = "pod-template-hash";
/** By these labels, controllers tell which version of their template a pod has. */
const REVISION_LABELS = [TEMPLATE_HASH, "controller-revision-hash", "pod-template-generation"];

/** By key. */
export type Backup = ReadonlyMap<string, StoredObject & { readonly revision: number }>;

export interface Changes {
  readonly put: readonly Manifest[];
  /** Keys. */
  readonly remove: readonly string[];
}

/** @param current all objects of `KINDS` as they were before the restore */
export function mergeObjects(backup: Backup, current: readonly Manifest[]): Changes {
  const keys = new Set(current.map(keyOf));
  const remaining = new Set([...keys].map((key) => backup.get(key)?.metadata.uid));
  // A deleted Deployment returns with its ReplicaSets, but a ReplicaSet that its Deployment has deleted does not.
  const isObsolete = (key: string, { metadata: { ownerReferences: owners = [] } }: StoredObject) =>
    key.startsWith(prefixOf("Pod")) ||
    (hasRole(key, "derived") && owners.length > 0) ||
    (hasRole(key, "workload") && owners.some(({ uid }) => uid !== undefined && remaining.has(uid)));
  const isDerived = (object: Manifest) => hasRole(keyOf(object), "derived");
  const changed = current.filter((object) => replacesBackup(backup, object));
  const { put, remove } = releaseOrphans(backup, {
    put: changed.filter((object) => !isDerived(object)),
    remove: [...backup]
      .filter(([key, object]) => !keys.has(key) && isObsolete(key, object))
      .map(([key]) => key),
  });
  // The garbage collector may delete those whose owner the backup lacks.
  const derived = changed.filter((object) => isDerived(object) && object.metadata.ownerReferences?.length);
  return { put: [...put, ...derived], remove };
}

function replacesBackup(backup: Backup, object: Manifest): boolean {
  const { uid, resourceVersion, deletionTimestamp } = object.metadata;
  const stored = backup.get(keyOf(object));
  if (stored === undefined || stored.metadata.uid !== uid) return true;
  if (String(stored.revision) === resourceVersion) return false;
  // The restore may be meant to undo the deletion.
  if (deletionTimestamp !== undefined) return object.kind === "Pod";
  return !hasRole(keyOf(object), "input");
}

export interface NodeReports {
  /** By node name. */
  readonly pods: ReadonlyMap<string, readonly Pod[]>;
  /** The nodes that may still exist, but have not responded. Their pods stay as in the backup. */
  readonly silent: ReadonlySet<string>;
}

/** For when only the nodes know what runs. The pods' owners are then those of the backup. */
export function mergePods(backup: Backup, reports: NodeReports): Changes {
  const pods = [...reports.pods.values()].flat();
  const reported = new Set<string | undefined>(pods.map(({ metadata }) => metadata.uid));
  const deleted = [...backup].filter(
    ([key, { metadata, spec }]) =>
      key.startsWith(prefixOf("Pod")) &&
      Boolean(spec?.nodeName) &&
      !reports.silent.has(spec?.nodeName ?? "") &&
      !reported.has(metadata.uid),
  );
  const vacancies = Map.groupBy(
    deleted
      .map(([, pod]) => pod)
      .filter((pod) => isActive(pod) && pod.metadata.ownerReferences !== undefined),
    workloadOf,
  );
  const uids = uidsOf(backup.values());
  const put = pods.map((pod): Manifest => {
    const known = backup.get(keyOf(podManifest(pod)));
    if (known?.metadata.uid === pod.metadata.uid) return succeed(pod, known);
    if (!isActive(pod)) return podManifest(pod);
    const predecessor = vacancies.get(workloadOf(pod))?.pop();
    if (predecessor !== undefined) return succeed(pod, predecessor);
    const isSurplus = pod.metadata.ownerReferences?.some(
      ({ kind, uid }) => kind === "ReplicaSet" && uids.has(uid),
    );
    return isSurplus ? detach(pod) : podManifest(pod);
  });
  const namespaces = [...new Set(pods.map(({ metadata }) => metadata.namespace))].map(namespaceOf);
  const keys = new Set(put.map(keyOf));
  return releaseOrphans(backup, {
    put: [...namespaces.filter((namespace) => !backup.has(keyOf(namespace))), ...put],
    remove: deleted.map(([key]) => key).filter((key) => !keys.has(key)),
  });
}

function podManifest(pod: Pod, metadata: Partial<Pod["metadata"]> = {}): Manifest {
  return { ...pod, apiVersion: "v1", kind: "Pod", metadata: { ...pod.metadata, ...metadata } };
}

function isActive({ metadata, status }: StoredObject): boolean {
  return (
    metadata.deletionTimestamp === undefined && status?.phase !== "Succeeded" && status?.phase !== "Failed"
  );
}

/** Equal for all pods of a Deployment, a StatefulSet or a DaemonSet, whatever their revision. */
function workloadOf({ metadata: { namespace, name, generateName, labels } }: StoredObject): string {
  return `${namespace}/${(generateName || name).replace(`-${labels?.[TEMPLATE_HASH]}-`, "-")}`;
}

/** The pod takes the place of one in the backup, whose controller then neither replaces it nor adds another. */
function succeed(pod: Pod, { metadata }: StoredObject): Manifest {
  const revision = Object.entries(metadata.labels ?? {}).filter(([key]) => REVISION_LABELS.includes(key));
  const labels = { ...pod.metadata.labels, ...Object.fromEntries(revision) };
  return podManifest(pod, { labels, ownerReferences: metadata.ownerReferences ?? [] });
}

/** The ReplicaSet would delete a pod beyond its count, and adopt any that has its hash. */
function detach(pod: Pod): Manifest {
  const { [TEMPLATE_HASH]: _, ...labels } = pod.metadata.labels ?? {};
  return podManifest(pod, { labels: { ...labels, [ORPHAN_LABEL]: "true" }, ownerReferences: [] });
}

/** Nodes do not know the Namespace's UID, so it gets that of no other object. */
function namespaceOf(name: string): Manifest {
  const metadata = { name, uid: `restored-${name}` };
  return { apiVersion: "v1", kind: "Namespace", metadata, spec: { finalizers: ["kubernetes"] } };
}

/** Kubernetes' garbage collector deletes an object whose owners do not exist. */
function releaseOrphans(backup: Backup, { put, remove }: Changes): Changes {
  const replaced = new Set([...put.map(keyOf), ...remove]);
  const uids = uidsOf([...put, ...[...backup].flatMap(([key, object]) => (replaced.has(key) ? [] : object))]);
  const release = (object: Manifest): Manifest => {
    const { ownerReferences: owners = [], labels } = object.metadata;
    if (owners.length === 0 || owners.some(({ uid }) => uids.has(uid))) return object;
    const metadata = {
      ...object.metadata,
      ownerReferences: [],
      labels: { ...labels, [ORPHAN_LABEL]: "true" },
    };
    return { ...object, metadata };
  };
  return { put: put.map(release), remove };
}

function uidsOf(objects: Iterable<Pick<StoredObject, "metadata">>): ReadonlySet<string | undefined> {
  return new Set(Array.from(objects, ({ metadata }) => metadata.uid));
}
