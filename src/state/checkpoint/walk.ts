// An incremental snapshot of the state at one log position. Each step packs one chunk, and events may be applied
// between steps. Chunk boundaries depend only on the content, so all replicas produce the same bytes for the same
// state. Call `before` ahead of every event until the walk is done.
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import { assert } from "../../kernel/assert.ts";
import type { HashFactory } from "../../kernel/ports.ts";
import type { Event } from "../events.ts";
import { CHUNK_BYTES_TARGET, CHUNK_UNITS_MAX } from "../limits.ts";
import type { ClusterState } from "../model.ts";
import { BeforeImages } from "./before-images.ts";
import { concatChunks } from "./concat.ts";
import { CopyOnWrite } from "./copy-on-write.ts";
import { createPreamble, END_OF_FRAMES, packFrame } from "./frames.ts";
import { preserveTouched } from "./touched.ts";
import type { Unit } from "./unit.ts";
import { unitsOf } from "./units.ts";

export interface SnapshotWalk {
  /** Call before applying the event to the state. Costs at most about as much as applying it. */
  before(event: Event): void;
  /** Returns the next chunk, or null after the last one. Takes a few milliseconds. */
  next(): Uint8Array | null;
  /** True once the last chunk has been packed. `before` is no longer needed then. */
  isDone(): boolean;
  /** Lowercase hexadecimal SHA-256 of all chunks. Available once the walk is done. */
  digest(): string;
}

/**
 * Packs the first chunk immediately, because the state's head has no before-image.
 * @param unitsMax maximum total weight of a chunk; must be the same on every replica
 * @param newHash a SHA-256 implementation that is faster than the pure JavaScript default
 */
export function startSnapshotWalk(
  state: ClusterState,
  unitsMax = CHUNK_UNITS_MAX,
  newHash: HashFactory = sha256.create,
): SnapshotWalk {
  const images = new BeforeImages();
  const cow = new CopyOnWrite(state, images);
  const units = unitsOf(state, images);
  const hash = newHash();
  let weightMax = unitsMax;
  let digest: string | null = null;
  let pending: Uint8Array | null = packChunk(createPreamble(state.format));

  function packChunk(...before: readonly Uint8Array[]): Uint8Array {
    const collected: unknown[] = [];
    const done = collectUnits(units, weightMax, collected);
    const pieces = [...before];
    if (collected.length > 0) pieces.push(packFrame(collected));
    weightMax = nextChunkWeight(weightMax, pieces.at(-1)?.length ?? 0, unitsMax);
    if (done) pieces.push(END_OF_FRAMES);
    const chunk = concatChunks(pieces);
    hash.update(chunk);
    if (done) digest = bytesToHex(hash.digest());
    return chunk;
  }

  return {
    before: (event) => preserveTouched(cow, event),
    next() {
      const chunk = pending ?? (digest === null ? packChunk() : null);
      pending = null;
      return chunk;
    },
    isDone: () => digest !== null,
    digest() {
      assert(digest !== null, "the digest was requested before the walk was done");
      return digest;
    },
  };
}

/** Collects units up to the allowed weight. Returns true if no units remain. */
function collectUnits(units: Generator<Unit, void>, weightMax: number, collected: unknown[]): boolean {
  for (let weight = 0; weight < weightMax;) {
    const next = units.next();
    if (next.done === true) return true;
    collected.push(next.value.tag, next.value.value);
    weight += next.value.weight;
  }
  return false;
}

/** Adapts the chunk weight: shrinks it after a large chunk to keep steps short, and otherwise at most doubles it. */
function nextChunkWeight(weightMax: number, bytes: number, unitsMax: number): number {
  if (bytes <= CHUNK_BYTES_TARGET) return Math.min(unitsMax, weightMax * 2);
  return Math.max(1, Math.floor((weightMax * CHUNK_BYTES_TARGET) / bytes));
}
