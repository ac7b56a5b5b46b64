// Reads and writes the copies in the volumes' records.
import { isAtOrBelow } from "../../../contract/uploads/api.ts";
import type { Engine } from "../engine.ts";
import type { Caller } from "../http/caller.ts";
import type { VolumeRecord, VolumeSpec } from "../volumes/model.ts";
import { MIRROR_COLLECTION_MS } from "./limits.ts";
import type { Copy, PlacedCopy } from "./model.ts";

export interface Store {
  readonly engine: Engine;
  readonly caller: Caller;
}

export function recordOf({ engine, caller }: Store, volume: string): VolumeRecord | undefined {
  return engine.table<VolumeRecord>("volumes").get(caller.namespace, volume);
}

export function allCopies({ engine, caller }: Store): readonly PlacedCopy[] {
  const records = engine.table<VolumeRecord>("volumes").list(caller.namespace);
  return records.flatMap(({ name, uploads }) =>
    (uploads?.copies ?? []).map((copy) => ({ ...fromStored(copy), volume: name })),
  );
}

export function copiesIn(store: Store, volume: string): readonly Copy[] {
  return recordOf(store, volume)?.uploads?.copies.map(fromStored) ?? [];
}

/** A private copy is stored as a mirror. It is collected like one, and the release with log format 12 keeps it to its machine. */
function toStored({ isPrivate, ...copy }: Copy): Copy {
  return isPrivate && copy.reason === "unknown" ? { ...copy, reason: "tracked", isPrivate } : copy;
}

function fromStored({ isPrivate, ...copy }: Copy): Copy {
  return isPrivate && copy.reason === "tracked" ? { ...copy, reason: "unknown", isPrivate } : copy;
}

/** The innermost copy that the subpath is in. */
export function copyAt(store: Store, volume: string, subpath: string): Copy | undefined {
  const enclosing = copiesIn(store, volume).filter((copy) => isAtOrBelow(subpath, copy.subpath));
  return enclosing.toSorted((a, b) => b.subpath.length - a.subpath.length)[0];
}

export function innerSubpaths(store: Store, volume: string, subpath: string): readonly string[] {
  return copiesIn(store, volume).flatMap((copy) =>
    copy.subpath.startsWith(`${subpath}/`) ? copy.subpath : [],
  );
}

/** Takes effect at once, so concurrent requests agree on one copy. @param labels for a volume without a record */
export function saveCopy(
  store: Store,
  { volume, ...copy }: PlacedCopy,
  labels: VolumeSpec["labels"] = {},
): Promise<void> {
  const copies = copiesIn(store, volume);
  const at = copies.findIndex(({ subpath }) => subpath === copy.subpath);
  if (copy.origins.length > (copies[at]?.origins.length ?? 0)) store.engine.checkRoom(store.caller.namespace);
  return saveCopies(store, volume, at < 0 ? [...copies, copy] : copies.with(at, copy), labels);
}

export async function saveCopies(
  store: Store,
  name: string,
  given: readonly Copy[],
  labels: VolumeSpec["labels"] = {},
): Promise<void> {
  const { engine, caller } = store;
  const record = recordOf(store, name) ?? { name, labels, options: {}, createdAt: engine.clock.wallMs() };
  const copies = given.map(toStored);
  const { nowMs } = engine.clock.now();
  const isFresh = record.uploads !== undefined && nowMs - record.uploads.usedAtMs < MIRROR_COLLECTION_MS;
  if (isFresh && JSON.stringify(copies) === JSON.stringify(record.uploads.copies)) return;
  await engine.volumes.save(caller, {
    ...record,
    uploads: { namespace: caller.namespace, copies, usedAtMs: nowMs },
  });
}
