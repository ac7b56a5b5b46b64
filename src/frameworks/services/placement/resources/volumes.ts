// Finds an instance's existing persistent volumes in an offer, and creates new ones on unreserved disks.
import type { Resource } from "../../../../contract/types.ts";
import type { PersistentVolumeInfo, ReadMode } from "../../../shared/definitions/types.ts";
import type { Constraints } from "../../../shared/placement/constraints.ts";
import type { LocalVolume } from "../../../shared/placement/place.ts";
import { roleOf, UNRESERVED } from "../../../shared/placement/reservations.ts";
import type { ResourcePool } from "../../../shared/placement/resource-pool.ts";
import type { Instance, RunSpec } from "../../model.ts";

export interface VolumeRequest {
  readonly containerPath: string;
  readonly mode: ReadMode;
  readonly info: PersistentVolumeInfo;
}

export function volumesOf({ kind, definition }: RunSpec): readonly VolumeRequest[] {
  if (kind === "app") {
    return (definition.container?.volumes ?? []).flatMap((volume) =>
      "persistent" in volume
        ? [{ containerPath: volume.containerPath, mode: volume.mode, info: volume.persistent }]
        : [],
    );
  }
  // Containers mount the volume from the pod's sandbox.
  return (definition.volumes ?? []).flatMap((volume) =>
    "persistent" in volume ? [{ containerPath: volume.name, mode: "RW", info: volume.persistent }] : [],
  );
}

/** Returns the offered resource for each volume, or null if any is missing. */
export function findVolumes(
  volumes: readonly LocalVolume[],
  offered: readonly Resource[],
): readonly Resource[] | null {
  const found = volumes.map(({ persistenceId }) =>
    offered.find(({ disk }) => disk?.persistence?.id === persistenceId),
  );
  return found.every((resource) => resource !== undefined) ? found : null;
}

/** Takes an unreserved disk for a new volume. Returns null if none fits. */
export function takeDisk(
  pool: ResourcePool,
  info: PersistentVolumeInfo,
  constraints: Constraints,
): Resource | null {
  const { type = "root", size, maxSize = Number.POSITIVE_INFINITY } = info;
  const disks = pool.resources.filter((resource) => isMatchingDisk(resource, info, constraints));
  const disk = disks.find(({ scalar }) => {
    const available = scalar?.value ?? 0;
    return available >= size && (type !== "mount" || available <= maxSize);
  });
  if (disk === undefined) return null;
  // A MOUNT disk cannot be split.
  return pool.takeFrom(disk, type === "mount" ? (disk.scalar?.value ?? 0) : size);
}

function isMatchingDisk(resource: Resource, info: PersistentVolumeInfo, constraints: Constraints): boolean {
  const { disk, name, shared, revocable } = resource;
  const isFree = disk?.persistence === undefined && roleOf(resource) === UNRESERVED;
  if (name !== "disk" || !isFree || shared !== undefined || revocable !== undefined) return false;
  const { type = "root", profileName, constraints: pathConstraints = [] } = info;
  const source = disk?.source;
  const types = { root: undefined, path: "PATH", mount: "MOUNT" } as const;
  if (source?.type !== types[type] || source?.profile !== profileName) return false;
  const path = source?.path?.root ?? source?.mount?.root ?? "";
  return pathConstraints.every((constraint) => constraints.isPathMet(constraint, path));
}

export function createVolume(
  disk: Resource,
  { containerPath }: VolumeRequest,
  instance: Instance,
  principal: string | undefined,
): { readonly resource: Resource; readonly volume: LocalVolume } {
  const persistenceId = persistenceIdOf(instance, containerPath);
  const persistence = { id: persistenceId, ...(principal === undefined ? {} : { principal }) };
  const volume = { container_path: containerPath, mode: "RW" } as const;
  return {
    resource: { ...disk, disk: { ...disk.disk, persistence, volume } },
    volume: { persistenceId, containerPath },
  };
}

/** For example, `shop_db#data#UUID`. The agent uses it as a directory name. */
function persistenceIdOf({ id }: Instance, containerPath: string): string {
  const [path = "", uuid = ""] = id.split(".instance-");
  return [path, containerPath.replaceAll("/", "_"), uuid].join("#");
}
