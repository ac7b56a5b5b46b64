// Destroys the volumes and unreserves the resources of instances that will not be relaunched.
import type { OfferOperation, Resource } from "../../../../contract/types.ts";
import { isPlain } from "../../../../placement/resources/metadata.ts";
import { type OpenOffer, unusedOf } from "../../../sdk/placement/offer.ts";
import { ownerOf } from "../../../shared/placement/reservations.ts";

/**
 * @param isInUse whether the instance still exists and has its volumes on this agent; not called for other frameworks'
 * reservations
 */
export function release(
  open: OpenOffer,
  isInUse: (instanceId: string) => boolean,
): readonly OfferOperation[] {
  if (isPlain(open.room)) return [];
  const isOrphaned = (resource: Resource): boolean => {
    const owner = ownerOf(resource);
    return owner?.frameworkId === open.offer.framework_id.value && !isInUse(owner.instanceId);
  };
  const orphaned = unusedOf(open).filter(isOrphaned);
  const volumes = orphaned.filter(({ disk }) => disk?.persistence !== undefined);
  return [
    ...(volumes.length === 0 ? [] : [{ type: "DESTROY", destroy: { volumes } } as const]),
    ...(orphaned.length === 0
      ? []
      : [{ type: "UNRESERVE", unreserve: { resources: orphaned.map(withoutVolume) } } as const]),
  ];
}

/** Returns the disk resource that the volume was created on. */
function withoutVolume(resource: Resource): Resource {
  const { disk, ...plain } = resource;
  return disk?.source === undefined ? plain : { ...plain, disk: { source: disk.source } };
}
