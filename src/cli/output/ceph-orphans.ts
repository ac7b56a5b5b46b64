// Describes the Ceph images that no volume has, for `volume ceph` and `doctor`.
import type { CephInfo } from "../../contract/named-volumes.ts";

export const ORPHANS_ADVICE =
  'To get the data back or to delete it, see "Orphaned images" in the guide "Volumes on Ceph".';

export function describeOrphans({ config, orphans }: CephInfo): readonly string[] {
  if (orphans === undefined || "error" in orphans) return [];
  const lines = orphans.images.map(
    ({ image, sizeMb, volume }) =>
      `orphaned image ${config?.pool}/${image} (${sizeMb} MB) ${volume ? `has data of volume ${volume}` : "was never mounted"}`,
  );
  const more = orphans.count - lines.length;
  return more > 0 ? [...lines, `orphaned images that are not shown: ${more}`] : lines;
}
