// Finds an instance's existing persistent volumes in an offer, and creates new ones on unreserved disks.

import type { Resource } from "../../../../contract/types.ts";
import { parseMeta } from "../../../../placement/resources/metadata.ts";
import type { Resources } from "../../../../placement/resources/resources.ts";
import type { LocalVolume } from "../../../shared/placement/place.ts";
import type { PersistentVolume } from "../../core/settings/settings.ts";
import type { Instance } from "../../model.ts";

/** Returns the part of the room for each volume, or null if any is missing. */
export function findVolumes(volumes: readonly LocalVolume[], room: Resources): Resources[number][] | null {
  const found = volumes.map(({ persistenceId }) =>
    room.find(({ name, meta }) => name === "disk" && parseMeta(meta).disk?.persistence?.id === persistenceId),
  );
  return found.every((resource) => resource !== undefined) ? found : null;
}

export function createVolume(
  disk: Resource,
  { containerPath }: PersistentVolume,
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
