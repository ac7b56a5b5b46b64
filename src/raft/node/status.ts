// A Raft member's status, as shown to operators.
import type { GroupId, LogIndex, MemberId, Term } from "../../kernel/ids.ts";
import { groupIdOf } from "../membership/group-id.ts";
import { lacksCommitted } from "../repair/commit-guard.ts";
import { lastIndex } from "../replication/entry-log.ts";
import { knownLeader, type RaftState } from "../state.ts";
import type { Membership } from "../types.ts";

const RECOVERY_ADVICE =
  "If there is no leader although all masters are up, stop them and compare their data directories with tepui recover --compare";

export interface FollowerStatus {
  readonly id: MemberId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
  /** Ticks since its last message. */
  readonly silentTicks: number;
  /** It has lost data and its log is not fully repaired yet. */
  readonly healing: boolean;
}

export interface RaftStatus {
  readonly self: MemberId;
  readonly role: "follower" | "precandidate" | "candidate" | "leader";
  readonly term: Term;
  readonly leader: MemberId | null;
  readonly ready: boolean;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  /** The last index in memory, and the last durable one. */
  readonly last: LogIndex;
  readonly durable: LogIndex;
  /** The index that the newest snapshot covers; 0 if there is none. */
  readonly snapshot: LogIndex | 0;
  readonly membership: Membership;
  /** The Raft group id, or null if it is not known yet. */
  readonly groupId: GroupId | null;
  /**
   * The newest payload format that all voters and learners can read. A member that has announced none since this
   * process started counts as 3.
   */
  readonly commonFormat: number;
  /** The kind of data loss that is being repaired, if any (log-repair.ts). */
  readonly healing: "damage" | "amnesia" | null;
  /** Why this member cannot campaign and how to fix that, or null if it can. */
  readonly impediment: string | null;
  /** Empty unless this member is the leader. */
  readonly followers: readonly FollowerStatus[];
}

export function buildStatus(
  core: RaftState,
  applied: LogIndex,
  ready: boolean,
  commonFormat: number,
): RaftStatus {
  return {
    self: core.self,
    role: core.role.kind,
    term: core.term,
    leader: knownLeader(core),
    ready,
    commit: core.commit,
    applied,
    last: lastIndex(core.log),
    durable: core.durability.durableIndex,
    snapshot: core.snapshot?.index ?? 0,
    membership: core.membership,
    groupId: groupIdOf(core),
    commonFormat,
    healing: core.healing?.kind ?? null,
    impediment: impedimentOf(core),
    followers: followersOf(core),
  };
}

function impedimentOf(core: RaftState): string | null {
  const { healing, damage, lostEnd, missingEntry } = core;
  if (healing?.kind === "damage") {
    const location = damage ?? "found at an earlier start";
    const vote =
      lostEnd === null
        ? "its last entry is unknown, so this member does not vote"
        : `this member votes only for a candidate that has entry ${lostEnd.index}`;
    return `the log is corrupt (${location}); ${vote}, and a leader will repair it. ${RECOVERY_ADVICE}`;
  }
  if (missingEntry === null || !lacksCommitted(core)) return null;
  return `committed entry ${missingEntry.index} is missing from this log: a member that has it must become the leader. ${RECOVERY_ADVICE}`;
}

function followersOf(core: RaftState): readonly FollowerStatus[] {
  if (core.role.kind !== "leader") return [];
  const followers: FollowerStatus[] = [];
  for (const [id, { match, next, mode, lastContact, repairTarget }] of core.role.progress) {
    const silentTicks = core.now - lastContact;
    followers.push({ id, match, next, state: mode.kind, silentTicks, healing: repairTarget !== null });
  }
  return followers;
}
