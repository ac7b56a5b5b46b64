// Finds and identifies persistent volumes among resources. A volume's mount settings (`DiskInfo.volume`: path and mode)
// may differ between uses, so they are not part of its identity.

import { makeResources } from "../allocator/resources/validate.ts";
import { asId, type RoleName } from "../kernel/ids.ts";
import { type Meta, parseMeta } from "../placement/resources/metadata.ts";
import type { Resource, Resources } from "../placement/resources/resources.ts";
import type { AgentVolume } from "./model.ts";

/**
 * Returns the agent's volumes after an operation, or undefined if it never had any.
 * @param stamp the `since` for new volumes; increases with every operation
 */
export function volumesAfter(
  before: readonly AgentVolume[] | undefined,
  consumed: Resources,
  converted: Resources,
  stamp: number,
): readonly AgentVolume[] | undefined {
  const [created, gone] = [volumesIn(converted), volumesIn(consumed)];
  if (created.length === 0 && gone.length === 0) return before;
  const isAmong = (volumes: typeof created, { role, id }: (typeof created)[number]) =>
    volumes.some((each) => each.id === id && each.role === role);
  const left = (before ?? []).filter((volume) => !isAmong(gone, volume) || isAmong(created, volume));
  const fresh = created.filter((volume) => !isAmong(left, volume));
  return [...left, ...fresh.map((volume) => ({ ...volume, since: stamp }))];
}

/** Returns each volume once. */
export function volumesIn(resources: Resources): readonly Omit<AgentVolume, "since">[] {
  const volumes = new Map<string, Omit<AgentVolume, "since">>();
  for (const { meta } of resources) {
    const volume = volumeOf(parseMeta(meta));
    if (volume !== null) volumes.set(volumeKey(volume), volume);
  }
  return [...volumes.values()];
}

export function volumeKey({ role, id }: Pick<AgentVolume, "role" | "id">): string {
  return JSON.stringify([role, id]);
}

/** Replaces each volume with the matching known one, ignoring mount settings. Unknown volumes are left unchanged. */
export function withKnownVolumes(resources: Resources, known: Resources): Resources {
  if (!resources.some(isVolume)) return resources;
  const byVolume = new Map(
    known.filter(isVolume).map((resource) => [comparisonKey(resource), resource.meta]),
  );
  const parts = resources.map((resource) => ({
    ...resource,
    meta: (isVolume(resource) ? byVolume.get(comparisonKey(resource)) : undefined) ?? resource.meta,
  }));
  const made = makeResources(parts);
  return made.ok ? made.value : resources;
}

function isVolume({ meta }: Resource): boolean {
  return meta !== "" && volumeOf(parseMeta(meta)) !== null;
}

function volumeOf({ disk, reservations = [] }: Meta): Omit<AgentVolume, "since"> | null {
  const id = disk?.persistence?.id;
  if (id === undefined) return null;
  const { source } = disk ?? {};
  const role = asId<RoleName>(reservations.at(-1)?.role ?? "*");
  if (source === undefined) return { role, id, source: null };
  const root = source.path?.root ?? source.mount?.root ?? "";
  return { role, id, source: { type: source.type ?? "UNKNOWN", root } };
}

/** Returns a comparison key without the mount settings and the principal, which Mesos also ignores. */
function comparisonKey({ name, meta }: Resource): string {
  const { disk, ...rest } = parseMeta(meta);
  const { volume: _volume, persistence, ...source } = disk ?? {};
  return JSON.stringify([name, rest, source, persistence?.id]);
}
