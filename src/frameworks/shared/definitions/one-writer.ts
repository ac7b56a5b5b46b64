// A writable named volume has one writer, unless a definition says that its tasks can share it.

import { parseStorage } from "../../../contract/container-options/storage.ts";
import { readLabel } from "../../../contract/labels.ts";
import { isOnAgent, type VolumeRequest } from "../../../contract/named-volumes.ts";

/** Label of an app, a pod or a job whose tasks can write to their volumes at the same time. */
export const SHARED_VOLUMES_LABEL = "TEPUI_SHARED_VOLUMES";

export const SHARING_HINT = `If its tasks can share the volume, set the label ${SHARED_VOLUMES_LABEL}=true`;

type Labels = Readonly<Record<string, string>>;

/** Undefined if the definition does not say. */
export function sharesVolumes(labels: Labels | undefined): boolean | undefined {
  return readLabel(labels, SHARED_VOLUMES_LABEL);
}

/** The names of the volumes to which Tepui adds no second writer by itself. */
export function exclusiveVolumes(requests: readonly VolumeRequest[], labels?: Labels): readonly string[] {
  if (sharesVolumes(labels) === true) return [];
  const local = requests.filter((each) => isOnAgent(each) && each.readOnly !== true);
  return [...local.map(({ name }) => name), ...exclusiveStorage(requests, labels)];
}

/** Shared storage has one writer only with the label, because stored definitions without it may rely on several. */
export function exclusiveStorage(
  requests: readonly VolumeRequest[],
  labels: Labels | undefined,
): readonly string[] {
  return sharesVolumes(labels) === false ? writableStorage(requests) : [];
}

/** The names of the shared storage that keeps what tasks write. A bound directory may be a network file system too. */
export function writableStorage(requests: readonly VolumeRequest[]): readonly string[] {
  return requests.flatMap(({ name, readOnly, driverOptions }) => {
    const storage = driverOptions && parseStorage(driverOptions);
    if (readOnly === true || !storage?.ok || storage.value.type === "tmpfs") return [];
    return storage.value.options.findLast((each) => each === "ro" || each === "rw") === "ro" ? [] : name;
  });
}

export function secondWriterText(writers: string, volume: string): string {
  return `${writers} will write to the same directory, volume ${volume}. A database loses data that way. ${SHARING_HINT}`;
}
