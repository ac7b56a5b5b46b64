// Resource conversions for RESERVE, UNRESERVE, CREATE and DESTROY: push or pop a reservation, or turn reserved disk
// into a persistent volume and back. A conversion changes only metadata, never quantities. The state module validates
// whether an operation is allowed.
import { type Meta, parseMeta, serializeMeta } from "../../placement/resources/metadata.ts";
import {
  contains,
  type Resource,
  type Resources,
  type ResourceValue,
} from "../../placement/resources/resources.ts";

export type ConversionType = "RESERVE" | "UNRESERVE" | "CREATE" | "DESTROY";

/** A resource before and after a conversion. Name and value are the same. */
export interface ResourceConversion {
  readonly from: Resource;
  readonly to: Resource;
}

/**
 * Returns one conversion per resource, in order. Each resource must have the reservation or volume that the operation
 * adds or removes.
 */
export function conversionsOf(type: ConversionType, resources: Resources): readonly ResourceConversion[] {
  return resources.map((resource) => {
    const base = { ...resource, meta: serializeMeta(baseMeta(type, parseMeta(resource.meta))) };
    return type === "RESERVE" || type === "CREATE"
      ? { from: base, to: resource }
      : { from: resource, to: base };
  });
}

/** Like `contains`, but persistent volumes and indivisible disks must be used in full. */
export function containsWhole(from: Resources, requested: Resources): boolean {
  if (!contains(from, requested)) return false;
  return requested.every((resource) => !isIndivisible(parseMeta(resource.meta)) || isWholeIn(from, resource));
}

function isWholeIn(from: Resources, { name, meta, value }: Resource): boolean {
  return from.some(
    (resource) => resource.name === name && resource.meta === meta && sameAmount(resource.value, value),
  );
}

function sameAmount(a: ResourceValue, b: ResourceValue): boolean {
  return a.kind !== "scalar" || b.kind !== "scalar" || a.millis === b.millis;
}

function isIndivisible({ disk }: Meta): boolean {
  if (disk === undefined) return false;
  const type = disk.source?.type;
  return disk.persistence !== undefined || (type !== undefined && type !== "PATH");
}

function baseMeta(type: ConversionType, meta: Meta): Meta {
  if (type === "CREATE" || type === "DESTROY") return withoutVolume(meta);
  const { reservations = [], ...rest } = meta;
  const outer = reservations.slice(0, -1);
  return outer.length === 0 ? rest : { ...meta, reservations: outer };
}

/** Keeps the disk's source. */
function withoutVolume(meta: Meta): Meta {
  const { shared: _shared, ...unshared } = meta;
  const { persistence: _persistence, volume: _volume, ...disk } = meta.disk ?? {};
  if (Object.keys(disk).length > 0) return { ...unshared, disk };
  const { disk: _disk, ...rest } = unshared;
  return rest;
}
