// A writable named volume has one writer, unless a definition says that its tasks can share it.
import { readLabel } from "../../../contract/labels.ts";
import { isOnAgent, type VolumeRequest } from "../../../contract/named-volumes.ts";

/** Label of an app, a pod or a job whose tasks can write to their volumes at the same time. */
export const SHARED_VOLUMES_LABEL = "TEPUI_SHARED_VOLUMES";

export const SHARING_HINT = `If its tasks can share the volume, set the label ${SHARED_VOLUMES_LABEL}=true`;

/** The names of the volumes to which Tepui adds no second writer by itself. Shared storage is meant to have several. */
export function exclusiveVolumes(
  requests: readonly VolumeRequest[],
  labels: Readonly<Record<string, string>> = {},
): readonly string[] {
  if (readLabel(labels, SHARED_VOLUMES_LABEL) === true) return [];
  return requests.filter((each) => isOnAgent(each) && each.readOnly !== true).map(({ name }) => name);
}

export function secondWriterText(writers: string, volume: string): string {
  return `${writers} will write to the same directory, volume ${volume}. A database loses data that way. ${SHARING_HINT}`;
}
