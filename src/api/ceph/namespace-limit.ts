// The field `namespaceLimit` of PUT /tepui/v1/ceph.
import { parseVolumeSize } from "../../contract/named-volumes.ts";
import type { ClusterState } from "../../state/model.ts";
import type { CephConfig } from "../../state/named-volumes/types.ts";
import { CEPH_NAMESPACE_MB_DEFAULT } from "./limits.ts";

/** Without the field, a new pool gets the default, and another keeps what it has. Returns a string if the field is invalid. */
export function withNamespaceLimit(
  { ceph }: ClusterState,
  { namespaceMb: _, ...config }: CephConfig,
  given: number | string | null | undefined,
): CephConfig | string {
  const isNew = ceph?.config == null;
  const limit = given ?? (isNew ? CEPH_NAMESPACE_MB_DEFAULT : ceph?.config?.namespaceMb) ?? "none";
  const text = `${limit}`.trim().toLowerCase();
  if (text === "none") return config;
  const namespaceMb = parseVolumeSize(text);
  return namespaceMb === undefined
    ? 'The limit of a namespace must be a number of megabytes, a size such as "500G", or "none"'
    : { ...config, namespaceMb };
}
