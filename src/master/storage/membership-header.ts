// The membership header that precedes a snapshot's content: a four-byte little-endian length, then msgpack. Older
// headers have no contacts.
import { assert, assertDefined } from "../../kernel/assert.ts";
import { type Membership, packMembership, unpackMembership } from "../../raft/index.ts";

/** Large enough for any valid membership. */
export const MEMBERSHIP_BYTES_MAX = 65_536;
const LENGTH_BYTES = 4;

export function encodeMembership(membership: Membership): Uint8Array {
  const body = packMembership(membership);
  const header = new Uint8Array(LENGTH_BYTES + body.length);
  assert(header.length <= MEMBERSHIP_BYTES_MAX, "the membership must fit in the snapshot header", {
    bytes: header.length,
  });
  new DataView(header.buffer).setUint32(0, body.length, true);
  header.set(body, LENGTH_BYTES);
  return header;
}

/** @returns the membership and the offset of the content */
export function decodeMembership(bytes: Uint8Array): {
  readonly membership: Membership;
  readonly end: number;
} {
  const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(0, true);
  const end = LENGTH_BYTES + length;
  assert(end <= bytes.length, "the snapshot's membership header is truncated", { end, bytes: bytes.length });
  const membership = unpackMembership(bytes.subarray(LENGTH_BYTES, end));
  return {
    membership: assertDefined(membership ?? undefined, "the snapshot's membership header is invalid"),
    end,
  };
}
