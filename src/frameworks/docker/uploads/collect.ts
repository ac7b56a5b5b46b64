// Removes the source mirrors that nothing uses. A mirror to which a container has written stays, since that exists only there.

import { UPLOAD_ROOT } from "../../../contract/uploads/api.ts";
import { repeat } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { isOlder } from "../../../migrations/frameworks/docker/upload-volumes.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import { EngineError } from "../http/errors.ts";
import type { Volume, VolumeRecord } from "../volumes/model.ts";
import { mayHaveChanges } from "./agent-requests.ts";
import { isChosen } from "./api.ts";
import { recordOf } from "./copies.ts";
import { MIRROR_COLLECTION_MS, MIRROR_UNUSED_MS } from "./limits.ts";
import { isSource } from "./matching.ts";
import { isIdle } from "./users.ts";

export function collectMirrors(engine: Engine): void {
  const { clock, signal, logger } = engine;
  const warn = (error: unknown): void => {
    if (!signal.aborted) logger.warn("cannot remove unused mirrors", { error: errorMessage(error) });
  };
  const timer = repeat(clock, MIRROR_COLLECTION_MS, () => collectUnusedMirrors(engine).catch(warn));
  signal.addEventListener("abort", () => timer.cancel());
}

export async function collectUnusedMirrors(engine: Engine): Promise<void> {
  const isOld = ({ uploads }: VolumeRecord) =>
    uploads !== undefined && engine.clock.now().nowMs - uploads.usedAtMs >= MIRROR_UNUSED_MS;
  const records = engine
    .table<VolumeRecord>("volumes")
    .all()
    .filter((record) => isOld(record) && isMirror(record));
  for (const namespace of new Set(records.flatMap(({ uploads }) => uploads?.namespace ?? []))) {
    const caller = { namespace, principal: null, rights: null, isRedacted: false, address: null };
    for (const volume of await engine.volumes.list(caller))
      if (isOld(volume)) await collectMirror(engine, caller, volume);
  }
}

/** @returns whether the volume was removed */
export async function collectMirror(engine: Engine, caller: Caller, volume: Volume): Promise<boolean> {
  const { placed, ...record } = volume;
  const isUnused = () =>
    recordOf({ engine, caller }, volume.name)?.uploads === volume.uploads &&
    !engine.volumes.usersOf(caller.namespace).has(volume.name) &&
    isIdle({ engine, caller }, volume);
  const isChoice = volume.uploads?.copies.some(({ reason }) => isChosen(reason)) === true;
  if (!isMirror(volume) || (isChoice && placed === undefined) || !isUnused()) return false;
  if ((await mayHaveChanges(engine, placed, UPLOAD_ROOT)) || !isUnused()) return false;
  try {
    await engine.volumes.remove(caller, volume);
  } catch (error) {
    // A task has begun to use it, or it is not this caller's to remove.
    if (error instanceof EngineError) return false;
    throw error;
  }
  // The user's choice of the kind stays, and reserves no space.
  if (isChoice) await engine.volumes.save(caller, record);
  return true;
}

/** An older volume may have uploads outside its copies, of an unknown kind. */
function isMirror({ uploads, labels }: VolumeRecord): boolean {
  if (uploads === undefined || !uploads.copies.every(isSource)) return false;
  return !isOlder({ labels }) || uploads.copies.some(({ subpath }) => subpath === UPLOAD_ROOT);
}
