// Chooses the driver and the size of the volume that a restore fills.

import type { VolumeBackupInfo } from "../../contract/backups/views.ts";
import { RBD_SIZE_MB_DEFAULT } from "../../contract/named-volumes.ts";
import type { RestoreVolume } from "../../state/backups/restore.ts";
import type { ClusterState } from "../../state/model.ts";
import { findNamedVolume } from "../../state/named-volumes/model.ts";
import type { VolumeName } from "../../state/named-volumes/types.ts";

/** An image also holds the file system's journal and inodes, and the unused ends of blocks. */
const IMAGE_OVERHEAD = { factor: 1.5, megabytes: 16 };

/** By default a volume keeps its driver, and a new one gets that of the backup if the cluster has it. */
export function restoreTarget(
  state: ClusterState,
  name: VolumeName,
  { sizeMb, isLimited, bytes = 0, driver }: VolumeBackupInfo,
  requested: "local" | "rbd" | undefined,
): Pick<RestoreVolume, "sizeMb" | "isLimited" | "driver"> {
  const volume = findNamedVolume(state, name);
  const wasOnCeph =
    volume === undefined ? driver === "rbd" && state.ceph?.config != null : volume.rbd !== undefined;
  if (requested === undefined ? !wasOnCeph : requested === "local") return { sizeMb, isLimited };
  if (driver === "rbd") return { sizeMb, isLimited, driver };
  const neededMb = Math.ceil((bytes / 2 ** 20) * IMAGE_OVERHEAD.factor) + IMAGE_OVERHEAD.megabytes;
  const hasSize = isLimited || volume?.isLimited === true;
  return {
    sizeMb: Math.max(sizeMb, neededMb, hasSize ? 0 : RBD_SIZE_MB_DEFAULT),
    isLimited: true,
    driver: "rbd",
  };
}
