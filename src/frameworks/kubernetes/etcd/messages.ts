// The messages of etcd's v3 API that the adapter serves. The wire format uses only field numbers, so enums are declared
// as integers. Fields that the adapter does not support are declared so that it can refuse them by name.
import protobuf from "protobufjs";

const { root } = protobuf.parse(`
syntax = "proto3";

message Header { int64 revision = 3; }
message KeyValue {
  bytes key = 1; int64 create_revision = 2; int64 mod_revision = 3; int64 version = 4; bytes value = 5; int64 lease = 6;
}

message RangeRequest {
  bytes key = 1; bytes range_end = 2; int64 limit = 3; int64 revision = 4; int32 sort_order = 5; int32 sort_target = 6;
  bool keys_only = 8; bool count_only = 9; int64 min_mod_revision = 10; int64 max_mod_revision = 11;
  int64 min_create_revision = 12; int64 max_create_revision = 13;
}
message RangeResponse { Header header = 1; repeated KeyValue kvs = 2; bool more = 3; int64 count = 4; }
message PutRequest {
  bytes key = 1; bytes value = 2; int64 lease = 3; bool prev_kv = 4; bool ignore_value = 5; bool ignore_lease = 6;
}
message PutResponse { Header header = 1; }
message DeleteRequest { bytes key = 1; bytes range_end = 2; bool prev_kv = 3; }
message DeleteResponse { Header header = 1; int64 deleted = 2; }

message Compare {
  int32 result = 1; int32 target = 2; bytes key = 3; bytes range_end = 64;
  oneof operand { int64 version = 4; int64 create_revision = 5; int64 mod_revision = 6; }
}
message RequestOp { RangeRequest range = 1; PutRequest put = 2; DeleteRequest remove = 3; }
message ResponseOp { RangeResponse range = 1; PutResponse put = 2; DeleteResponse remove = 3; }
message TxnRequest { repeated Compare compare = 1; repeated RequestOp success = 2; repeated RequestOp failure = 3; }
message TxnResponse { Header header = 1; bool succeeded = 2; repeated ResponseOp responses = 3; }

message CompactRequest { int64 revision = 1; }
message CompactResponse { Header header = 1; }
message LeaseGrantRequest { int64 ttl = 1; int64 id = 2; }
message LeaseGrantResponse { Header header = 1; int64 id = 2; int64 ttl = 3; }
message StatusRequest {}
message StatusResponse { Header header = 1; string version = 2; int64 db_size = 3; int64 db_size_in_use = 9; }

message WatchCreate {
  bytes key = 1; bytes range_end = 2; int64 start_revision = 3; bool progress_notify = 4; repeated int32 filters = 5;
  bool prev_kv = 6; int64 watch_id = 7; bool fragment = 8;
}
message WatchCancel { int64 watch_id = 1; }
message WatchProgress {}
message WatchRequest { WatchCreate create = 1; WatchCancel cancel = 2; WatchProgress progress = 3; }
message Event { int32 type = 1; KeyValue kv = 2; KeyValue prev_kv = 3; }
message WatchResponse {
  Header header = 1; int64 watch_id = 2; bool created = 3; bool canceled = 4; int64 compact_revision = 5;
  string cancel_reason = 6; repeated Event events = 11;
}
`);

export interface KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The lease's id, which is its deadline (see expiry.ts), or 0. */
  readonly lease: number;
}

export interface KeyRange {
  readonly key: Buffer;
  /** Exclusive. Empty for a single key; a zero byte for no upper bound. */
  readonly rangeEnd: Buffer;
}

export interface RangeRequest extends KeyRange {
  readonly limit: number;
  readonly revision: number;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
}

export type PutRequest = Pick<KeyValue, "key" | "value" | "lease">;

export interface Compare extends KeyRange {
  readonly result: number;
  readonly target: number;
  readonly version?: number;
  readonly createRevision?: number;
  readonly modRevision?: number;
}

export interface RequestOp {
  readonly range: RangeRequest | null;
  readonly put: PutRequest | null;
  readonly remove: KeyRange | null;
}

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

export interface WatchCreate extends KeyRange {
  readonly startRevision: number;
  readonly progressNotify: boolean;
  readonly prevKv: boolean;
}

export interface WatchRequest {
  readonly create: WatchCreate | null;
  readonly cancel: { readonly watchId: number } | null;
  readonly progress: object | null;
}

export interface Codec<Message> {
  encode(message: object): Uint8Array;
  decode(bytes: Uint8Array): Message;
}

const TO_OBJECT = { longs: Number, defaults: true, arrays: true };

export function codecOf<Message>(name: string): Codec<Message> {
  const type = root.lookupType(name);
  return {
    encode: (message) => type.encode(message).finish(),
    decode: (bytes) => type.toObject(type.decode(bytes), TO_OBJECT) as Message,
  };
}
