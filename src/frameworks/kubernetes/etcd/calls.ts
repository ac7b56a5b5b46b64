// The unary calls of etcd's API, in the forms that kube-apiserver uses.
import type { SteadyClock } from "../../runtime/steady-time.ts";
import type { Database } from "./database.ts";
import { etcdError, GrpcError, refuseFields, STATUS, unsupported } from "./errors.ts";
import type { UnaryMethod } from "./grpc.ts";
import { intervalOf, type Keyspace, nameOf } from "./keyspace.ts";
import { ETCD_KEY_BYTES_MAX, ETCD_REQUEST_BYTES_MAX, LEASE_TTL_SECONDS_MAX } from "./limits.ts";
import {
  type Compare,
  codecOf,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from "./messages.ts";

/** The API server requests watch progress, and serves consistent reads from its cache, only from 3.5.13 on. */
const ETCD_VERSION = "3.5.21";
const UNSUPPORTED_RANGE_FIELDS = [
  "sortOrder",
  "sortTarget",
  "minModRevision",
  "maxModRevision",
  "minCreateRevision",
  "maxCreateRevision",
];
/** Indexed by the numbers of etcd's CompareTarget. */
const COMPARE_TARGETS = ["version", "createRevision", "modRevision"] as const;
const EQUAL = 0;

export function unaryMethods(database: Database, clock: SteadyClock): ReadonlyMap<string, UnaryMethod> {
  return new Map([
    method("KV", "Range", (request: RangeRequest) => range(database, request)),
    method("KV", "Txn", (request: TxnRequest) => txn(database, request)),
    method("KV", "Compact", ({ revision }: { revision: number }) => compact(database, revision)),
    method("Lease", "LeaseGrant", (request: { ttl: number }) => grantLease(database, clock, request)),
    method("Maintenance", "Status", () => status(database)),
  ]);
}

function method<Request>(
  service: string,
  name: string,
  handle: (request: Request) => Promise<object>,
): [string, UnaryMethod] {
  const [request, response] = [codecOf<Request>(`${name}Request`), codecOf(`${name}Response`)];
  return [
    `/etcdserverpb.${service}/${name}`,
    async (bytes) => response.encode(await handle(request.decode(bytes))),
  ];
}

async function range(database: Database, request: RangeRequest): Promise<object> {
  validateRange(request);
  await database.confirm();
  return read(database.keyspace, request, database.committed);
}

function read(keyspace: Keyspace, request: RangeRequest, current: number): object {
  const revision = request.revision > 0 ? request.revision : current;
  if (revision > current) throw etcdError("futureRevision");
  if (revision < keyspace.compacted) throw etcdError("compacted");
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const { kvs, count } = keyspace.range(intervalOf(request), revision, request.countOnly ? 0 : limit);
  return {
    header: { revision: current },
    kvs: request.keysOnly ? kvs.map(({ value: _, ...rest }) => rest) : kvs,
    more: !request.countOnly && count > limit,
    count,
  };
}

async function txn(database: Database, { compare, success, failure }: TxnRequest): Promise<object> {
  const { keyspace } = database;
  // With one operation, a transaction is atomic in the store whatever its size.
  if (success.length > 1 || failure.length > 1) throw unsupported("several operations in a branch of Txn");
  for (const operation of [...success, ...failure]) validateOperation(operation);
  const succeeded = compare.map((each) => holds(keyspace, each)).every(Boolean);
  const responses = (succeeded ? success : failure).map((operation) => execute(database, operation));
  const header = { revision: keyspace.revision };
  // Even a transaction that writes nothing may have read uncommitted writes.
  await database.commit();
  return { header, succeeded, responses };
}

function holds(keyspace: Keyspace, compare: Compare): boolean {
  const target = COMPARE_TARGETS[compare.target];
  if (target === undefined) throw unsupported("comparisons of values or leases in Txn");
  if (compare.result !== EQUAL) throw unsupported("comparisons other than equality in Txn");
  if (compare.rangeEnd.length > 0) throw unsupported("range_end in Compare");
  return (keyspace.get(nameOf(compare.key))?.[target] ?? 0) === (compare[target] ?? 0);
}

function execute(database: Database, { range, put, remove }: RequestOp): object {
  const { keyspace } = database;
  if (range !== null) return { range: read(keyspace, range, keyspace.revision) };
  if (put !== null) database.put(put);
  const deleted = remove !== null && database.delete(nameOf(remove.key)) ? 1 : 0;
  const header = { revision: keyspace.revision };
  return put === null ? { remove: { header, deleted } } : { put: { header } };
}

function validateOperation({ range, put, remove }: RequestOp): void {
  if (range !== null) validateRange(range);
  else if (put !== null) validatePut(put);
  else if (remove === null) throw unsupported("a nested Txn");
  else if (remove.key.length === 0) throw etcdError("emptyKey");
  else refuseFields(remove, "DeleteRange", ["rangeEnd", "prevKv"]);
}

function validateRange(request: RangeRequest): void {
  if (request.key.length === 0) throw etcdError("emptyKey");
  refuseFields(request, "Range", UNSUPPORTED_RANGE_FIELDS);
}

function validatePut(request: PutRequest): void {
  const { key, value } = request;
  refuseFields(request, "Put", ["prevKv", "ignoreValue", "ignoreLease"]);
  if (key.length === 0) throw etcdError("emptyKey");
  if (key.length + value.length > ETCD_REQUEST_BYTES_MAX) throw etcdError("tooLarge");
  if (key.length > ETCD_KEY_BYTES_MAX)
    throw new GrpcError(
      STATUS.invalidArgument,
      `The key has ${key.length} bytes, more than ${ETCD_KEY_BYTES_MAX} (ETCD_KEY_BYTES_MAX)`,
    );
}

/** The history is only in memory, so a compaction writes nothing. */
async function compact(database: Database, revision: number): Promise<object> {
  await database.confirm();
  if (revision > database.committed) throw etcdError("futureRevision");
  if (revision <= database.keyspace.compacted) throw etcdError("compacted");
  database.keyspace.compact(revision);
  return { header: { revision: database.committed } };
}

async function grantLease(database: Database, clock: SteadyClock, request: { ttl: number }): Promise<object> {
  refuseFields(request, "LeaseGrant", ["id"]);
  if (request.ttl > LEASE_TTL_SECONDS_MAX) throw etcdError("ttlTooLarge");
  await database.confirm();
  const ttl = Math.max(1, request.ttl);
  return { header: { revision: database.committed }, id: Math.ceil(clock.now().nowMs) + ttl * 1_000, ttl };
}

async function status(database: Database): Promise<object> {
  await database.confirm();
  const { bytes } = database.keyspace;
  return {
    header: { revision: database.committed },
    version: ETCD_VERSION,
    dbSize: bytes,
    dbSizeInUse: bytes,
  };
}
