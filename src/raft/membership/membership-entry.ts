// Encodes a membership for log entries, snapshot headers and the wire. Decoding validates every field.
import { pack, unpack } from "msgpackr";
import { assert, assertDefined } from "../../kernel/assert.ts";
import { asId, compareText, type GroupId, type LogIndex, type MemberId } from "../../kernel/ids.ts";
import { isObject } from "../../kernel/is-object.ts";
import { ADDRESS_UNITS_MAX, MEMBERS_MAX, NAME_UNITS_MAX } from "../limits.ts";
import {
  type Contact,
  type Entry,
  isMembershipEntry,
  MEMBERSHIP_ENTRY_TAG,
  type Membership,
} from "../types.ts";

const VERSION = 1;
const HEADER_BYTES = 2;
const CONTACTS_MAX = 2 * MEMBERS_MAX;

/** The payload of a membership entry: the tag, a version byte, msgpack of the membership. */
export function encodeMembershipEntry(membership: Membership): Uint8Array {
  const body = packMembership(membership);
  const payload = new Uint8Array(HEADER_BYTES + body.length);
  payload[0] = MEMBERSHIP_ENTRY_TAG;
  payload[1] = VERSION;
  payload.set(body, HEADER_BYTES);
  return payload;
}

/** @returns null if the payload is malformed or has an unknown version */
export function decodeMembershipEntry(payload: Uint8Array): Membership | null {
  if (payload[0] !== MEMBERSHIP_ENTRY_TAG || payload[1] !== VERSION) return null;
  return unpackMembership(payload.subarray(HEADER_BYTES));
}

/** Returns null for other kinds of entry. The payload was validated on arrival. */
function membershipOf(entry: Entry): Membership | null {
  if (!isMembershipEntry(entry)) return null;
  return assertDefined(decodeMembershipEntry(entry.payload) ?? undefined, "malformed membership entry", {
    index: entry.index,
  });
}

/**
 * A membership that applies from `index` on. The first in a history comes from a snapshot or from the process's flags.
 */
export interface Configuration {
  readonly index: LogIndex;
  readonly membership: Membership;
}

/** Returns the configurations contained in the entries. */
export function configurationsIn(entries: readonly Entry[]): readonly Configuration[] {
  const found: Configuration[] = [];
  for (const entry of entries) {
    const membership = membershipOf(entry);
    if (membership !== null) found.push({ index: entry.index, membership });
  }
  return found;
}

/** 16 bytes in hex. */
export function isGroupId(value: unknown): value is GroupId {
  return typeof value === "string" && /^[0-9a-f]{32}$/.test(value);
}

/** The encoding is canonical: equal memberships give equal bytes. */
export function packMembership(membership: Membership): Uint8Array {
  const { voters, outgoing, learners, groupId } = membership;
  const ids = Object.keys(membership.contacts).sort(compareText);
  const contacts = ids.map((id) => [id, assertDefined(membership.contacts[id], "missing contact")] as const);
  const pairs = contacts.map(([id, { raftAddress, apiAddress }]) => [id, { raftAddress, apiAddress }]);
  assert(ids.length <= CONTACTS_MAX, "too many contacts", { contacts: ids.length });
  const id = groupId === undefined ? {} : { groupId };
  return pack({ voters, outgoing, learners, contacts: Object.fromEntries(pairs), ...id });
}

/** @returns null if the bytes are not a valid membership. Older encodings have no `contacts`. */
export function unpackMembership(bytes: Uint8Array): Membership | null {
  try {
    return asMembership(unpack(bytes));
  } catch {
    return null;
  }
}

function asMembership(value: unknown): Membership | null {
  if (!isObject(value)) return null;
  const parts: Partial<Record<keyof Membership, unknown>> = value;
  const voters = asMembers(parts.voters);
  const outgoing = asMembers(parts.outgoing);
  const learners = asMembers(parts.learners);
  const contacts = asContacts(parts.contacts ?? {});
  if (voters === null || outgoing === null || learners === null || contacts === null) return null;
  const overlap = learners.some((member) => voters.includes(member));
  if (voters.length === 0 || overlap) return null;
  const { groupId } = parts;
  if (groupId === undefined) return { voters, outgoing, learners, contacts };
  return isGroupId(groupId) ? { voters, outgoing, learners, contacts, groupId } : null;
}

function asMembers(value: unknown): readonly MemberId[] | null {
  if (!Array.isArray(value) || value.length > MEMBERS_MAX) return null;
  const members: MemberId[] = [];
  for (const name of value as readonly unknown[]) {
    if (typeof name !== "string" || name.length === 0 || name.length > NAME_UNITS_MAX) return null;
    if (members.includes(asId<MemberId>(name))) return null;
    members.push(asId<MemberId>(name));
  }
  return members;
}

function asContacts(value: unknown): Readonly<Record<string, Contact>> | null {
  if (!isObject(value)) return null;
  const contacts: Record<string, Contact> = {};
  // Reject a membership that could not be encoded again.
  if (Object.keys(value).length > CONTACTS_MAX) return null;
  for (const id of Object.keys(value).sort(compareText)) {
    const contact = value[id];
    if (!isObject(contact)) return null;
    const { raftAddress, apiAddress } = contact as { raftAddress?: unknown; apiAddress?: unknown };
    if (!isAddress(raftAddress) || !isAddress(apiAddress)) return null;
    contacts[id] = { raftAddress, apiAddress };
  }
  return contacts;
}

function isAddress(value: unknown): value is string {
  return typeof value === "string" && value.length <= ADDRESS_UNITS_MAX;
}
