// Tells an agent toward which namespace's limit `disk` the data of a restore or a move counts.
import type { IncomingVolume } from "../../contract/admission/frames.ts";
import { namespacesOfOwner } from "../../kernel/namespaced-names.ts";
import type { NamedVolume, VolumePlace } from "../../state/named-volumes/types.ts";

type Size = Pick<VolumePlace, "sizeMb"> & { readonly isLimited?: boolean };

/** Undefined outside namespaces. @param replaced the volume whose data is deleted afterwards */
export function incomingVolume(
  owner: string,
  sizes: readonly Size[],
  replaced?: NamedVolume,
): IncomingVolume | undefined {
  const [namespace] = namespacesOfOwner(owner);
  const limitMb = sizes.reduce((sum, { sizeMb, isLimited }) => sum + (isLimited === true ? sizeMb : 0), 0);
  if (namespace === undefined) return undefined;
  return { namespace, limitMb, ...(replaced && !replaced.rbd && { replacedId: replaced.persistenceId }) };
}
