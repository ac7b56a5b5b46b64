// Destroys the volumes and unreserves the resources of instances that will not be relaunched.
import type { OfferOperation, Resource } from "../../../../contract/types.ts";
import type { RemainingOffer } from "../../../shared/placement/place.ts";
import { ownerOf } from "../../../shared/placement/reservations.ts";

export interface Release {
  /** Empty if the offer has nothing to release. */
  readonly operations: readonly OfferOperation[];
  /** Excludes the released resources, which the master offers again later. */
  readonly remaining: RemainingOffer;
}

/**
 * @param isInUse whether the instance still exists and has its volumes on this agent; not called for other frameworks'
 * reservations
 */
export function release(
  { offer, resources: unused = [] }: RemainingOffer,
  isInUse: (instanceId: string) => boolean,
): Release {
  const isOrphaned = (resource: Resource): boolean => {
    const owner = ownerOf(resource);
    return owner?.frameworkId === offer.framework_id.value && !isInUse(owner.instanceId);
  };
  const orphaned = unused.filter(isOrphaned);
  const volumes = orphaned.filter(({ disk }) => disk?.persistence !== undefined);
  return {
    operations: [
      ...(volumes.length === 0 ? [] : [{ type: "DESTROY", destroy: { volumes } } as const]),
      ...(orphaned.length === 0
        ? []
        : [{ type: "UNRESERVE", unreserve: { resources: orphaned.map(withoutVolume) } } as const]),
    ],
    remaining: { offer, resources: unused.filter((resource) => !orphaned.includes(resource)) },
  };
}

/** Returns the disk resource that the volume was created on. */
function withoutVolume(resource: Resource): Resource {
  const { disk, ...plain } = resource;
  return disk?.source === undefined ? plain : { ...plain, disk: { source: disk.source } };
}
