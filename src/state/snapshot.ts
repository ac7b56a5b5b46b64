// Encodes and decodes the whole state, and computes the digest that replicas compare. The encoding is canonical and
// preserves the order of Map entries and object fields, so a restored state has the same digests as one that never
// stopped. See checkpoint/walk.ts for incremental snapshots.
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex } from "@noble/hashes/utils.js";
import type { Hash, HashFactory } from "../kernel/ports.ts";
import type { Result } from "../kernel/result.ts";
import { concatChunks } from "./checkpoint/concat.ts";
import { createSnapshotDecoder } from "./checkpoint/decoder.ts";
import { startSnapshotWalk } from "./checkpoint/walk.ts";
import type { DecodeError } from "./codec.ts";
import type { ClusterState } from "./model.ts";

export { createClusterState } from "./initial-state.ts";

/** Encodes the state in one step, without computing a digest. For tools and tests; masters use a walk. */
export function encodeSnapshot(state: ClusterState): Uint8Array {
  const chunks: Uint8Array[] = [];
  const walk = startSnapshotWalk(state, undefined, () => NO_HASH);
  for (let chunk = walk.next(); chunk !== null; chunk = walk.next()) chunks.push(chunk);
  return concatChunks(chunks);
}

const NO_HASH: Hash = { update: () => undefined, digest: () => new Uint8Array() };

export function decodeSnapshot(bytes: Uint8Array): Result<ClusterState, DecodeError> {
  const decoder = createSnapshotDecoder();
  decoder.push(bytes);
  for (let step = decoder.step(); !step.ok || step.value; step = decoder.step()) if (!step.ok) return step;
  return decoder.end();
}

/** Returns the lowercase hexadecimal SHA-256 of a snapshot's bytes. */
export function digestOf(snapshot: Uint8Array): string {
  return bytesToHex(sha256(snapshot));
}

/** @param chunkUnitsMax must match the masters whose digests are compared with this one */
export function digest(state: ClusterState, chunkUnitsMax?: number, newHash?: HashFactory): string {
  const walk = startSnapshotWalk(state, chunkUnitsMax, newHash);
  while (!walk.isDone()) walk.next();
  return walk.digest();
}
