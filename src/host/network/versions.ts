// The leader's table, and the frames that lead to it from the tables that agents may have. All agents share the frames.
import { Packr } from "msgpackr";
import { NETWORK_CHANGES_PER_FRAME_MAX } from "../../contract/cluster-network.ts";
import type { Entry, NetworkTableFrame, TableStep } from "../../contract/network-table/frames.ts";
import { EMPTY_DIGEST, HashTree } from "../../contract/network-table/hash-tree.ts";
import { packEntries } from "../../contract/network-table/packing.ts";
import { evictOldest } from "../../state/pairs.ts";
import { PATCHES_MAX, REPLAYED_ENTRIES_MIN, VERSIONS_MAX } from "./limits.ts";

const packr = new Packr({ useRecords: false });

export interface Version {
  readonly digest: string;
  /** The entries that have changed since the first version. */
  readonly changeCount: number;
  /** They lead here from the previous version. */
  readonly frames: readonly Uint8Array[];
  /** Those that the frames change. */
  readonly keys: readonly string[];
  next: Version | null;
}

/**
 * Frames that are packed on demand, from the live table. Each entry is at least as recent as `version`, so the frames of
 * the later versions complete it.
 */
export class Patch {
  readonly version: Version;
  readonly #source: Iterator<Uint8Array>;
  readonly #frames: Uint8Array[] = [];

  constructor(version: Version, entries: Iterable<Entry>) {
    this.version = version;
    this.#source = framesOf(entries);
  }

  *frames(): Generator<Uint8Array> {
    for (let at = 0; ; at++) {
      const frame: Uint8Array | undefined = this.#frames[at] ?? this.#source.next().value;
      if (frame === undefined) return;
      this.#frames[at] = frame;
      yield frame;
    }
  }
}

/** Leads to the latest version: a frame that takes effect alone, or the frames of a transfer. */
type CatchUp = Uint8Array | Patch;

export class Versions {
  readonly tree = new HashTree();
  latest: Version = { digest: EMPTY_DIGEST, changeCount: 0, frames: [], keys: [], next: null };
  /** By digest, oldest first. */
  readonly #recent = new Map<string, Version>();
  /** For tables that were never this leader's, by digest. */
  readonly #patches = new Map<string, Patch>();
  #snapshot: Patch | null = null;
  /** By the version at which they start. */
  readonly #catchUps = new Map<Version, CatchUp>();

  /** Until it ends, the tree is ahead of `latest`. @param changed receives the entries that differ from the table */
  *update(entries: readonly Entry[], changed: Entry[]): Generator<unknown> {
    for (const entry of entries) yield this.tree.set(entry) && changed.push(entry);
    const isFirst = this.#recent.size === 0;
    if (changed.length === 0 && !isFirst) return;
    yield* this.tree.rehash();
    const digest = this.tree.digest();
    const frames: Uint8Array[] = [];
    const replayed = isFirst ? [] : changed;
    const isOneFrame = replayed.length <= NETWORK_CHANGES_PER_FRAME_MAX;
    for (const frame of framesOf(replayed, isOneFrame ? { digest } : {})) yield frames.push(frame);
    const changeCount = this.latest.changeCount + replayed.length;
    this.latest.next = { digest, changeCount, frames, keys: replayed.map(([key]) => key), next: null };
    this.latest = this.latest.next;
    this.#catchUps.clear();
    this.#recent.delete(digest);
    this.#recent.set(digest, this.latest);
    this.#evict();
  }

  /** Has each key once, however often it has changed since the version. Do not call it during `update`. */
  catchUpFrom(version: Version): CatchUp {
    const { digest, frames } = this.latest;
    if (version.next === this.latest)
      return frames.length === 1 && frames[0] ? frames[0] : new Patch(version, []);
    return this.#catchUps.getOrInsertComputed(version, () => {
      const keys = new Set<string>();
      for (let each = version.next; each !== null; each = each.next)
        for (const key of each.keys) keys.add(key);
      if (keys.size > NETWORK_CHANGES_PER_FRAME_MAX) return new Patch(this.latest, this.#entriesOf(keys));
      return packStep({ step: "entries", entries: packEntries([...this.#entriesOf(keys)]), digest });
    });
  }

  patchFor(digest: string): Patch | undefined {
    const version = this.#recent.get(digest);
    return version === undefined ? this.#patches.get(digest) : new Patch(version, []);
  }

  /** @param keys those in which the table with this digest differs from `version`, unless they have changed since */
  addPatch(digest: string, version: Version, keys: Iterable<string>): Patch {
    const patch = new Patch(version, this.#entriesOf(keys));
    evictOldest(this.#patches.set(digest, patch), PATCHES_MAX);
    return patch;
  }

  snapshot(): Patch {
    this.#snapshot ??= new Patch(this.latest, this.tree.entries);
    return this.#snapshot;
  }

  /** The changes since the version, as a multiple of the table's size. Above 1, a snapshot is cheaper. */
  lagOf({ changeCount }: Version): number {
    return (this.latest.changeCount - changeCount) / Math.max(this.tree.entries.size, REPLAYED_ENTRIES_MIN);
  }

  *#entriesOf(keys: Iterable<string>): Generator<Entry> {
    for (const key of keys) yield this.tree.entryOf(key);
  }

  #evict(): void {
    let oldest = this.latest;
    for (oldest of this.#recent.values()) {
      if (this.#recent.size <= VERSIONS_MAX && this.lagOf(oldest) <= 1) break;
      this.#recent.delete(oldest.digest);
    }
    const isOutdated = ({ version }: Patch) => version.changeCount < oldest.changeCount;
    for (const [digest, patch] of this.#patches) if (isOutdated(patch)) this.#patches.delete(digest);
    if (this.#snapshot !== null && isOutdated(this.#snapshot)) this.#snapshot = null;
  }
}

export function packStep(step: TableStep): Uint8Array {
  // A copy, because a retained frame would otherwise retain the packer's whole buffer.
  return new Uint8Array(packr.pack({ kind: "network-table", ...step } satisfies NetworkTableFrame));
}

function* framesOf(
  entries: Iterable<Entry>,
  result: { readonly digest?: string } = {},
): Generator<Uint8Array> {
  const chunk: Entry[] = [];
  const take = () => packStep({ step: "entries", entries: packEntries(chunk.splice(0)), ...result });
  for (const entry of entries) if (chunk.push(entry) === NETWORK_CHANGES_PER_FRAME_MAX) yield take();
  if (chunk.length > 0) yield take();
}
