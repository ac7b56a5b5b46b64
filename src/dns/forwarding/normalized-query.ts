// Queries that differ only in their id, letter case or EDNS options are the same lookup. Resolvers change all three
// when they forward, so they must be ignored to recognize a query that returns through a loop.
import { HEADER_BYTES } from "../protocol/decode-message.ts";

const ID_BYTES = 2;
const TYPE_AND_CLASS_BYTES = 4;
/** An OPT record begins with the root name and the type 41; its fixed part ends with the length of its options (RFC 6891). */
const OPT_START = Buffer.from([0, 0, 41]);
const OPT_FIXED_BYTES = 11;
const ADDITIONAL_COUNT_AT = 10;

export interface NormalizedQuery {
  /** Without EDNS options, which apply to one hop only: a cookie of one client must not reach another. */
  readonly message: Buffer;
  /** Equal for queries that one response satisfies. */
  readonly key: string;
  /** In wire format and lower case. */
  readonly name: string;
}

/** @param query at least a header */
export function normalizeQuery(query: Buffer): NormalizedQuery {
  const end = nameEnd(query);
  const message = withoutOptions(query, end + TYPE_AND_CLASS_BYTES);
  const name = query.toString("latin1", HEADER_BYTES, end).replace(/[A-Z]+/g, (text) => text.toLowerCase());
  const key = message.toString("latin1", ID_BYTES, HEADER_BYTES) + name + message.toString("latin1", end);
  return { message, key, name };
}

/** Copies a response that was shared between equivalent queries, and sets this query's id and letter case. */
export function responseFor(query: Buffer, response: Buffer): Buffer {
  const copy = Buffer.from(response);
  query.copy(copy, 0, 0, ID_BYTES);
  const end = nameEnd(query);
  if (nameEnd(response) === end) query.copy(copy, HEADER_BYTES, HEADER_BYTES, end);
  return copy;
}

function nameEnd(message: Buffer): number {
  let at = HEADER_BYTES;
  while (at < message.length && message[at] !== 0) at += message.readUInt8(at) + 1;
  return Math.min(at + 1, message.length);
}

/** A signed query has a second additional record, and stays as it is. */
function withoutOptions(query: Buffer, optAt: number): Buffer {
  const end = optAt + OPT_FIXED_BYTES;
  const hasOptions =
    query.length > end &&
    query.readUInt16BE(ADDITIONAL_COUNT_AT) === 1 &&
    query.subarray(optAt, optAt + OPT_START.length).equals(OPT_START);
  if (!hasOptions) return query;
  const bare = Buffer.from(query.subarray(0, end));
  bare.writeUInt16BE(0, end - 2);
  return bare;
}
