// Applies the room check to the files that a launch copies from its image into empty volumes.
import type { ContainerRecord } from "../checkpoints/records.ts";
import { DISK_GROWTH_BYTES_MIN } from "../limits.ts";
import type { ContainerSpec, VolumeMount, WithRoom } from "../runtime.ts";
import type { Core } from "../supervisor/core.ts";
import { toVolume } from "./destinations.ts";
import type { DiskRoom } from "./disk-room.ts";

export function withFillRoom(
  core: Core,
  room: DiskRoom,
  { volumes: paths = [] }: ContainerRecord,
  spec: ContainerSpec,
): ContainerSpec {
  if (spec.image === undefined || spec.volumes === undefined) return spec;
  const limited = (mount: VolumeMount): VolumeMount => {
    const path = paths.find((each) => mount.source === `${core.settings.absoluteVolume(each)}/data`);
    const record = core.volumes.get(path ?? "");
    if (mount.named === undefined || record === undefined) return mount;
    const destination = toVolume(core, record);
    // Over the limit, a task must still start with a volume that stays empty.
    const withRoom: WithRoom = (bytes, write) =>
      room.write((reserve) => reserve(destination, bytes < DISK_GROWTH_BYTES_MIN ? 0 : bytes).then(write));
    return destination.namespace === "" ? mount : { ...mount, named: { ...mount.named, withRoom } };
  };
  return { ...spec, volumes: spec.volumes.map(limited) };
}
