// The volume that holds a namespace's build cache. It binds the builder to its agent, so a new volume replaces one whose
// agent is unavailable.
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import type { Volume } from "../volumes/model.ts";
import { randomId } from "../volumes/request.ts";
import { BUILD_CACHE_DISK_FRACTION, BUILD_CACHE_MB_MAX } from "./limits.ts";

const PREFIX = "tepui-build-cache-";
const NAME = new RegExp(`^${PREFIX}[0-9a-f]{8}$`);

/** The newest first. */
export async function cacheVolumes(
  engine: Pick<Engine, "volumes">,
  caller: Caller,
): Promise<readonly Volume[]> {
  const volumes = await engine.volumes.list(caller);
  return volumes.filter(({ name }) => NAME.test(name)).sort((a, b) => b.createdAt - a.createdAt);
}

/** Also removes the other cache volumes. Those that cannot be removed yet are tried again at the next start. */
export async function chooseCacheVolume(
  engine: Pick<Engine, "volumes" | "random">,
  caller: Caller,
): Promise<string> {
  const volumes = await cacheVolumes(engine, caller);
  const chosen = volumes.find(({ placed }) => (placed?.status ?? "available") === "available");
  for (const volume of volumes)
    if (volume !== chosen) engine.volumes.remove(caller, volume).catch(() => undefined);
  return chosen?.name ?? PREFIX + randomId(engine.random).slice(0, 8);
}

/** @param diskMb the namespace's limit `disk` */
export function cacheBytesMax(diskMb = Number.POSITIVE_INFINITY): number {
  return Math.max(1, Math.floor(Math.min(BUILD_CACHE_MB_MAX, diskMb * BUILD_CACHE_DISK_FRACTION) * 2 ** 20));
}
