// The named volumes that an app or a pod mounts.
import { hasVolumeOptions, isOnAgent, type VolumeRequest } from "../../../contract/named-volumes.ts";
import { scopedVolumes } from "../../shared/definitions/named-volumes.ts";
import { exclusiveVolumes } from "../../shared/definitions/one-writer.ts";
import type { Container } from "../../shared/definitions/types.ts";
import type { App, Pod, PodContainer } from "./types.ts";

type Definition = Pick<App, "id" | "container"> | Pick<Pod, "id" | "containers">;

/** Without shared storage. */
export function namedVolumesOf(definition: Definition): readonly VolumeRequest[] {
  return mountsOf(definition).filter(isOnAgent);
}

export function usesVolumeOptions(definition: Definition): boolean {
  return hasVolumeOptions(mountsOf(definition));
}

function mountsOf(definition: Definition): readonly VolumeRequest[] {
  const containers: readonly (Container | PodContainer | undefined)[] =
    "containers" in definition ? definition.containers : [definition.container];
  return containers.flatMap((container) => scopedVolumes(definition.id, container));
}

export function hasWritableVolume(definition: Definition): boolean {
  return namedVolumesOf(definition).some(({ readOnly }) => readOnly !== true);
}

export function exclusiveVolumesOf(definition: Definition & Pick<App, "labels">): readonly string[] {
  return exclusiveVolumes(mountsOf(definition), definition.labels);
}
