// The id of a Raft group. The first leader generates it in its first entry, and every later membership carries it.
// Members with different ids refuse to talk to each other, because log matching holds only within one group.
import { asId, type GroupId, type MemberId } from "../../kernel/ids.ts";
import type { Random } from "../../kernel/ports.ts";
import type { Message } from "../messages.ts";
import { lastIndex } from "../replication/entry-log.ts";
import type { RaftState } from "../state.ts";
import { currentConfiguration, hasUncommittedConfiguration } from "./configurations.ts";
import { isSoleVoter } from "./membership.ts";
import { type Configuration, encodeMembershipEntry } from "./membership-entry.ts";

const WORDS = 4;
const WORD_DIGITS = 8;
const NO_PAYLOAD = new Uint8Array(0);

/** 128 random bits. */
export function generateGroupId(random: Random): GroupId {
  const words = Array.from({ length: WORDS }, () => random.uint32().toString(16).padStart(WORD_DIGITS, "0"));
  return asId<GroupId>(words.join(""));
}

/**
 * Returns the payload of a leader's first entry: a no-op, or the membership with a new group id if it has none. The
 * latter happens at bootstrap, and when upgrading a group that predates ids.
 */
export function termStartPayload(state: RaftState): Uint8Array {
  const { membership, random } = state;
  if (membership.groupId !== undefined || hasUncommittedConfiguration(state)) return NO_PAYLOAD;
  // Addresses come from each process's flags until the first membership change, and from the log afterwards.
  const contacts = currentConfiguration(state).index === 0 ? {} : membership.contacts;
  return encodeMembershipEntry({ ...membership, contacts, groupId: generateGroupId(random) });
}

/**
 * Returns the group id that this member enforces, or null until it has a final one. During log repair the id in the
 * group file is used, because the log of a recovered group starts with the previous group's id.
 */
export function groupIdOf(state: RaftState): GroupId | null {
  return (state.healing === null ? groupIdInLog(state) : null) ?? state.persistedGroupId;
}

/**
 * Returns the id to store in the group file. It must be committed, since an uncommitted id may never reach another
 * member. An id that a later entry replaces, as after a disaster recovery, is not stored, even if it is the newest one
 * known to be committed.
 */
export function groupIdToPersist(state: RaftState): GroupId | null {
  if (state.healing !== null) return null;
  const committed = state.configurations.findLast(({ index }) => index <= state.commit)?.membership.groupId;
  return committed === groupIdInLog(state) ? (committed ?? null) : null;
}

function groupIdInLog(state: RaftState): GroupId | null {
  const { configurations } = state;
  for (let position = configurations.length - 1; position >= 0; position--) {
    const { groupId } = configurations[position]?.membership ?? {};
    if (groupId === undefined) return null;
    if (isFinal(state, position)) return groupId;
  }
  return null;
}

/**
 * An upgraded group may have generated several ids that never committed. Any other id is final once durable, because
 * bootstrap needs all initial members (log-repair.ts) and disaster recovery starts from a single one.
 */
function isFinal(state: RaftState, position: number): boolean {
  const { configurations, durability, commit, self } = state;
  const [before, { index, membership }] = [
    configurations[position - 1],
    configurations[position] as Configuration,
  ];
  if (index <= commit) return true;
  if (index > durability.durableIndex) return false;
  return index === 1 || isSoleVoter(membership, self) || before?.membership.groupId !== undefined;
}

/** True for a sole voter with an empty log: a first start, or a start after losing all data. */
export function wouldBootstrapAlone(state: RaftState): boolean {
  return lastIndex(state.log) === 0 && isSoleVoter(state.membership, state.self);
}

/**
 * True if this member has an empty log but knows that a group exists, from a peer or from its group file. It must then
 * neither bootstrap a group nor vote for one.
 */
export function isBootstrapBlocked(state: RaftState): boolean {
  return lastIndex(state.log) === 0 && (state.existingGroupPeer !== null || state.persistedGroupId !== null);
}

/**
 * For a sole initial member, a message from a leader or candidate with a log also proves that a group exists, even a
 * group that predates ids. This holds for messages from stale terms too.
 */
export function detectExistingGroup(state: RaftState, message: Message): void {
  if (wouldBootstrapAlone(state) && hasEntries(message)) setExistingGroupPeer(state, message.from);
}

function hasEntries(message: Message): boolean {
  switch (message.kind) {
    case "pre-vote":
    case "vote":
      return message.lastIndex > 0;
    case "append":
    case "heartbeat":
    case "snapshot-chunk":
    case "repair-target":
      return true;
    default:
      return false;
  }
}

/**
 * @param peer a connected member of an existing group, or null if none is connected any longer. Null lifts the block
 * only if there are several initial members, because that peer may have lost its log right after bootstrap.
 */
export function setExistingGroupPeer(state: RaftState, peer: MemberId | null): void {
  if (peer !== null || !isSoleVoter(state.membership, state.self)) state.existingGroupPeer = peer;
}
