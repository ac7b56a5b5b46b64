// The places into which the agent writes for a namespace, as the disk watch accounts for them.
import { namespaceNameOf } from "../../access/namespaces.ts";
import type { IncomingVolume } from "../../contract/admission/frames.ts";
import type { ContainerRecord, VolumeRecord } from "../checkpoints/records.ts";
import type { Layer } from "../files/container-files.ts";
import type { Core } from "../supervisor/core.ts";
import { findVolumes, NAMED_VOLUMES_ROLE } from "../volumes/volumes.ts";
import {
  allocatedDiskMb,
  keyOfContainer,
  keyOfLayer,
  keyOfVolume,
  managesItself,
  namespaceOfContainer,
  namespaceOfVolume,
  runningContainers,
} from "./disk-consumers.ts";
import type { Destination } from "./disk-room.ts";

/** The sandbox and the writable layer. */
export function toContainer(core: Core, container: ContainerRecord): Destination {
  return {
    namespace: managesItself(container.executor) ? "" : namespaceOfContainer(core, container),
    key: keyOfContainer(container),
    sizeMb: allocatedDiskMb(core, container),
    isPending: () => core.containers.get(container.containerId)?.phase === "launching",
  };
}

export function toLayer(core: Core, { id, role }: Layer): Destination {
  const container = runningContainers(core).find(({ spec }) => spec.layer?.id === id);
  return container === undefined
    ? { namespace: namespaceNameOf(role), key: keyOfLayer(id), sizeMb: 0 }
    : toContainer(core, container);
}

/** A MOUNT disk or a Ceph volume is its own limit. */
export function toVolume(core: Core, volume: VolumeRecord): Destination {
  const namespace = volume.mounted ? "" : namespaceOfVolume(core, volume);
  return { namespace, key: keyOfVolume(volume), sizeMb: volume.limitMb ?? 0 };
}

/**
 * A volume that does not exist yet, or has no label. If it replaces one on this agent, only its growth counts, so that a
 * namespace at its limit can still recover.
 */
export function toIncomingVolume(
  core: Core,
  { namespace, limitMb: sizeMb = 0, replacedId }: IncomingVolume,
  target: Pick<VolumeRecord, "path">,
): Destination {
  const uses = replacedId === undefined ? [] : [{ role: NAMED_VOLUMES_ROLE, id: replacedId }];
  const [replaced] = findVolumes(core, uses) ?? [];
  const isPending = () => ["making", "ready"].includes(core.volumes.get(target.path)?.phase ?? "");
  const key = keyOfVolume(replaced ?? target);
  return { namespace, key, sizeMb, isReplaced: true, ...(replaced === undefined && { isPending }) };
}
