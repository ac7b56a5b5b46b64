// The named volumes of namespaces. `shop/data` has the owner `namespace:shop`, except that a volume which the services
// created before the namespace keeps its owner until a task of the namespace mounts it.

import { limitMessage } from "../../access/maxima.ts";
import { asId, type RoleName } from "../../kernel/ids.ts";
import { namespaceOwner, namespacesOfOwner, prefixOf, qualifiedName } from "../../kernel/namespaced-names.ts";
import { builtInPrincipalOf, isBuiltInPrincipal } from "../built-in/principal.ts";
import type { ClusterState } from "../model.ts";
import { limitsOf } from "../namespaces/share.ts";
import { NAMESPACE_VOLUMES_MAX } from "./limits.ts";
import { findNamedVolume } from "./model.ts";
import type { NamedVolume, VolumeName } from "./types.ts";

export function namespaceOfVolume(state: ClusterState, { owner, name }: VolumeName): string | undefined {
  const prefix = prefixOf(name);
  return state.namespaces.has(prefix) &&
    (owner === namespaceOwner(prefix) || isBuiltInPrincipal(state, owner))
    ? prefix
    : undefined;
}

/** @param name with the namespace as its prefix */
export function findNamespaceVolume(state: ClusterState, name: string): NamedVolume | undefined {
  const find = (owner: string | undefined) =>
    owner === undefined ? undefined : findNamedVolume(state, { owner, name });
  return find(namespaceOwner(prefixOf(name))) ?? find(builtInPrincipalOf(state));
}

/**
 * The volume that a name means for a task, or an error message. A principal's existing volume without a prefix comes
 * first, so that a new namespace never replaces it with an empty one. Agents resolve names in the same order.
 */
export function resolveVolume(
  state: ClusterState,
  principal: string,
  namespace: string | undefined,
  name: string,
): VolumeName | string {
  const own = { owner: principal, name };
  const prefix = prefixOf(name);
  if (namespace === undefined) {
    const isReserved =
      state.namespaces.has(prefix) &&
      (findNamedVolume(state, own) === undefined ||
        namespaceOfVolume(state, own) !== undefined ||
        namespacesOfOwner(principal).length > 0);
    return isReserved
      ? `Volume "${name}" belongs to the namespace '${prefix}', but the task is not in it`
      : own;
  }
  if (prefix === "" && findNamedVolume(state, own) !== undefined) return own;
  return prefix === "" || prefix === namespace
    ? { owner: namespaceOwner(namespace), name: qualifiedName(namespace, name) }
    : `A task in the namespace '${namespace}' cannot mount volume "${name}": expected NAME or ${namespace}/NAME`;
}

/** The sum of the sizes of the namespace's volumes. */
export function volumesMbOf(state: ClusterState, namespace: string): number {
  return sizesOf(state, namespace).reduce((sum, each) => sum + each, 0);
}

/**
 * A namespace's volumes together must fit into the disk limit of its quota, or else into its share.
 * @param sizesMb of the volumes that are not yet in the state
 * @param replaced does not count
 */
export function checkNamespaceVolumes(
  state: ClusterState,
  namespace: string,
  sizesMb: readonly number[],
  replaced?: NamedVolume,
): string | null {
  const all = [...sizesMb, ...sizesOf(state, namespace, replaced)];
  const discarded =
    state.ceph?.discarded.filter((each) => namespaceOfVolume(state, each) === namespace) ?? [];
  if (all.length + discarded.length > NAMESPACE_VOLUMES_MAX)
    return `Namespace '${namespace}' has reached the limit of ${NAMESPACE_VOLUMES_MAX} named volumes (NAMESPACE_VOLUMES_MAX): delete unused volumes`;
  const role = asId<RoleName>(namespace);
  const limit = limitsOf(state, role).get("disk") ?? Infinity;
  const totalMb = all.reduce((sum, each) => sum + each, 0);
  if (totalMb * 1_000 <= limit) return null;
  const excess = `The volumes of namespace '${namespace}' would have ${totalMb} MB, but its disk limit is ${limit / 1_000} MB`;
  const share = state.namespaces.get(namespace)?.policy.max?.share;
  return share === undefined || state.allocator.roles.get(role)?.quota?.limits.has("disk") === true
    ? excess
    : limitMessage(namespace, "share", share, `${excess}. Request less`);
}

export function countVolumes(state: ClusterState, namespace: string): number {
  return sizesOf(state, namespace).length;
}

function sizesOf(state: ClusterState, namespace: string, omitted?: NamedVolume): readonly number[] {
  const prefix = `${namespace}/`;
  const sizesMb: number[] = [];
  for (const volume of state.namedVolumes.values()) {
    if (volume === omitted || !volume.name.startsWith(prefix)) continue;
    if (namespaceOfVolume(state, volume) === namespace) sizesMb.push(volume.sizeMb);
  }
  return sizesMb;
}
