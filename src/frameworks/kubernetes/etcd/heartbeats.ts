// Kubernetes' periodic writes stay in memory: renewals of Leases and of the API servers' endpoint leases, and updates of
// the compaction key. Their creation, their deletion and every other change of a Lease are stored.
//
// Leader election stays safe when a failover loses renewals:
// 1. The holder and the duration of a Lease are always stored, so they never revert.
// 2. A renewal is acknowledged only after the masters have confirmed this adapter's term, so every acknowledged renewal
//    was sent before the next adapter claimed the store.
// 3. The next adapter renews every Lease when it loads it. A candidate therefore waits a full duration from a time
//    after the holder's last renewal, whether it compares renewTime with its clock or, like client-go, measures how
//    long the record has not changed. With the stored renewTime, it could see a record that it saw long ago.
// 4. The loaded Lease has a new revision, so an update that is based on an earlier read fails.
// A failover can thus delay the expiry of a Lease by one duration, but never hasten it.

import protobuf from "protobufjs";
import type { Now } from "../../runtime/steady-time.ts";
import { nameOf } from "./keyspace.ts";
import { MASTER_LEASE_GRACE_MS } from "./limits.ts";
import type { KeyValue } from "./messages.ts";

const LEASES = "/registry/leases/";
const MASTER_LEASES = "/registry/masterleases/";
const COMPACTION_KEY = "compact_rev_key";

/** Precedes Kubernetes' protobuf envelope, whose field 2 is the object. */
const MAGIC = Buffer.from("k8s\0");
/** Paths of field numbers, from the envelope. */
const RENEW_TIME = [2, 2, 4];
const MANAGED_FIELDS = [2, 1, 17];
const LENGTH_DELIMITED = 2;

export function isHeartbeat(name: string, before: KeyValue, after: KeyValue): boolean {
  if (name === COMPACTION_KEY) return true;
  if (name.startsWith(MASTER_LEASES)) return before.lease !== 0 && after.lease !== 0;
  if (!name.startsWith(LEASES) || before.lease !== after.lease) return false;
  const [old, renewed] = [withoutRenewal(before.value), withoutRenewal(after.value)];
  return old !== undefined && renewed !== undefined && old.equals(renewed);
}

/** Accounts for the heartbeats that a stored key may have had. @param revision the first revision of this term */
export function afterFailover(kv: KeyValue, revision: number, { nowMs, wallMs }: Now): KeyValue {
  const name = nameOf(kv.key);
  if (name === COMPACTION_KEY) return { ...kv, modRevision: revision };
  if (name.startsWith(MASTER_LEASES) && kv.lease !== 0)
    return {
      ...kv,
      modRevision: revision,
      lease: Math.max(kv.lease, Math.ceil(nowMs) + MASTER_LEASE_GRACE_MS),
    };
  if (!name.startsWith(LEASES)) return kv;
  const value = editObject(kv.value, RENEW_TIME, encodeTime(Math.ceil(wallMs)));
  return value === undefined ? kv : { ...kv, modRevision: revision, value };
}

/** The API server records the time of each update in managedFields. */
function withoutRenewal(value: Buffer): Buffer | undefined {
  const edited = editObject(value, RENEW_TIME, new Uint8Array());
  return edited && editObject(edited, MANAGED_FIELDS, new Uint8Array());
}

function encodeTime(wallMs: number): Uint8Array {
  const [seconds, nanos] = [Math.floor(wallMs / 1_000), (wallMs % 1_000) * 1_000_000];
  return protobuf.Writer.create()
    .uint32(1 << 3)
    .int64(seconds)
    .uint32(2 << 3)
    .int32(nanos)
    .finish();
}

/** Returns undefined if the value is not in Kubernetes' protobuf encoding. */
function editObject(value: Buffer, path: readonly number[], content: Uint8Array): Buffer | undefined {
  if (!value.subarray(0, MAGIC.length).equals(MAGIC)) return undefined;
  try {
    return Buffer.concat([MAGIC, replaceField(value.subarray(MAGIC.length), path, content)]);
  } catch {
    return undefined;
  }
}

/** Replaces the content of a nested field wherever it occurs, and preserves all other fields, known or not. */
function replaceField(
  message: Uint8Array,
  [field, ...rest]: readonly number[],
  content: Uint8Array,
): Uint8Array {
  if (field === undefined) return content;
  const reader = protobuf.Reader.create(message);
  const parts: Uint8Array[] = [];
  while (reader.pos < reader.len) {
    const start = reader.pos;
    const tag = reader.uint32();
    if (tag === ((field << 3) | LENGTH_DELIMITED)) {
      const replaced = replaceField(reader.bytes(), rest, content);
      parts.push(protobuf.Writer.create().uint32(tag).bytes(replaced).finish());
    } else {
      reader.skipType(tag & 7);
      parts.push(message.subarray(start, reader.pos));
    }
  }
  return Buffer.concat(parts);
}
