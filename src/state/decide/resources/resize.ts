// Validates GROW_VOLUME and SHRINK_VOLUME. A resized volume keeps its id and data. The agent decides how to resize it.
import { formatResources, type Resources } from "../../../allocator/index.ts";
import { parseMeta } from "../../../placement/resources/metadata.ts";
import type { Resource } from "../../../placement/resources/resources.ts";
import { isPersistent } from "../../admission/tasks.ts";
import type { Conversion, ResizeType } from "../../commands.ts";

export function isResize(type: Conversion["type"]): type is ResizeType {
  return type === "GROW_VOLUME" || type === "SHRINK_VOLUME";
}

/** @param source the current volume, plus the disk to add */
export function validateResize(
  type: ResizeType,
  resources: Resources,
  source: Resources | null,
): string | null {
  const volume = (source ?? []).find(isPersistent);
  const resized = resources.find(isPersistent);
  if (volume === undefined || resized === undefined) return "The volume is not a persistent volume";
  if (parseMeta(volume.meta).shared !== undefined) {
    return `${type} of the shared persistent volume ${formatResources([volume])} is not supported`;
  }
  const kind = parseMeta(volume.meta).disk?.source?.type;
  if (kind !== undefined && kind !== "PATH") {
    return `Persistent volume ${formatResources([volume])} is on a disk of type ${kind}, which cannot be resized`;
  }
  if (sameSize(volume, resized)) return `${type} would not change the size of ${formatResources([volume])}`;
  return null;
}

function sameSize({ value: a }: Resource, { value: b }: Resource): boolean {
  return a.kind === "scalar" && b.kind === "scalar" && a.millis === b.millis;
}
