// The layout of Kubernetes' objects in the store:
//
//   object:KEY         CREATE_REVISION MOD_REVISION VERSION LEASE ENCODING CHUNKS DATA
//   chunk:REVISION:N   the rest of DATA, if it is too long for one value
//   reserved           an upper bound of all revisions that clients have seen
//
// DATA is base64. Chunks are written before the record that refers to them and deleted with it, so a crash can leave
// only unreferenced chunks, which the next adapter deletes.

import { deflateRawSync, inflateRawSync } from "node:zlib";
import { RecordError } from "../../runtime/records/codec.ts";
import type { StoreWrite } from "../../runtime/store-writer.ts";
import type { StoreEntry } from "../../sdk/index.ts";
import { CHUNK_CHARACTERS_MAX, COMPRESSED_BYTES_MIN } from "./limits.ts";
import type { KeyValue } from "./messages.ts";

export const RESERVED_KEY = "reserved";
const OBJECT = "object:";
const CHUNK = "chunk:";
const SECRETS = "/registry/secrets/";
const WITH_MOUNT_OPTIONS = /^\/registry\/(?:persistentvolumes|storageclasses)\//;

/** Store writes in order. Each group is atomic. */
export type WriteGroups = (readonly StoreWrite[])[];

export class Records {
  /** The chunk keys of the objects that have any. */
  readonly #chunks = new Map<string, readonly string[]>();

  /** Returns the stored objects, and the deletions of unreferenced chunks. @throws RecordError */
  load(entries: readonly StoreEntry[]): { kvs: KeyValue[]; cleanup: WriteGroups } {
    const chunks = new Map(
      entries.filter(({ key }) => key.startsWith(CHUNK)).map(({ key, value }) => [key, value]),
    );
    const kvs = entries
      .filter(({ key }) => key.startsWith(OBJECT))
      .map(({ key, value }) => this.#decode(key.slice(OBJECT.length), value, chunks));
    const referenced = new Set([...this.#chunks.values()].flat());
    const unreferenced = [...chunks.keys()].filter((key) => !referenced.has(key));
    return { kvs, cleanup: unreferenced.map((key) => [[key, undefined]]) };
  }

  /** @param kv undefined deletes the object */
  writesFor(name: string, kv: KeyValue | undefined): WriteGroups {
    const obsolete = (this.#chunks.get(name) ?? []).map((key): StoreWrite => [key, undefined]);
    this.#chunks.delete(name);
    if (kv === undefined) return [[[OBJECT + name, undefined], ...obsolete]];
    const isSecret = name.startsWith(SECRETS) || hasMountPassword(name, kv.value);
    const write = (key: string, value: string): StoreWrite => [
      key,
      isSecret ? { value, secret: true } : value,
    ];
    const { encoding, data } = compress(kv.value);
    const keys = chunkKeys(kv.modRevision, Math.ceil(data.length / CHUNK_CHARACTERS_MAX) - 1);
    if (keys.length > 0) this.#chunks.set(name, keys);
    const part = (index: number) =>
      data.slice(index * CHUNK_CHARACTERS_MAX, (index + 1) * CHUNK_CHARACTERS_MAX);
    const record = [kv.createRevision, kv.modRevision, kv.version, kv.lease, encoding, keys.length, part(0)];
    return [
      ...keys.map((key, index) => [write(key, part(index + 1))]),
      [write(OBJECT + name, record.join(" ")), ...obsolete],
    ];
  }

  #decode(name: string, record: string, chunks: ReadonlyMap<string, string>): KeyValue {
    const [createRevision, modRevision, version, lease, encoding, count, first] = record.split(" ");
    const invalid = (error: string) => new RecordError(OBJECT + name, `is invalid: ${error}`);
    for (const [field, text] of Object.entries({ createRevision, modRevision, version, lease, count }))
      if (!text || !Number.isFinite(Number(text))) throw invalid(`${field} must be a number`);
    if (encoding !== "identity" && encoding !== "deflate")
      throw invalid("encoding must be identity or deflate");
    if (Number(count) > chunks.size) throw invalid("its data is incomplete");
    const keys = chunkKeys(Number(modRevision), Number(count));
    const parts = [first, ...keys.map((key) => chunks.get(key))];
    if (parts.includes(undefined)) throw invalid("its data is incomplete");
    if (keys.length > 0) this.#chunks.set(name, keys);
    const data = Buffer.from(parts.join(""), "base64");
    return {
      key: Buffer.from(name, "latin1"),
      value: encoding === "deflate" ? decompress(OBJECT + name, data) : data,
      createRevision: Number(createRevision),
      modRevision: Number(modRevision),
      version: Number(version),
      lease: Number(lease),
    };
  }
}

function hasMountPassword(name: string, object: Buffer): boolean {
  return WITH_MOUNT_OPTIONS.test(name) && /(?:pass(?:word)?2?|secret)=/i.test(object.toString("latin1"));
}

function chunkKeys(revision: number, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${CHUNK}${revision}:${index}`);
}

function compress(value: Buffer): { encoding: "identity" | "deflate"; data: string } {
  const deflated = value.length < COMPRESSED_BYTES_MIN ? value : deflateRawSync(value, { level: 1 });
  return deflated.length < value.length
    ? { encoding: "deflate", data: deflated.toString("base64") }
    : { encoding: "identity", data: value.toString("base64") };
}

function decompress(key: string, data: Buffer): Buffer {
  try {
    // The copy releases zlib's larger output buffer.
    return Buffer.from(inflateRawSync(data));
  } catch {
    throw new RecordError(key, "is invalid: its data cannot be decompressed");
  }
}
