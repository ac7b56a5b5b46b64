// What an operator sees of a member.
import type { GroupId, LogIndex, MemberId, Term } from "../../kernel/ids.ts";
import { groupIdOf } from "../membership/group-id.ts";
import { lastIndex } from "../replication/entry-log.ts";
import { lacksCommitted } from "../replication/promises.ts";
import { knownLeader, type RaftState } from "../state.ts";
import type { Membership } from "../types.ts";

const RECOVERY =
  "If nobody leads although all masters are up, stop them and compare their data directories with tepui recover --compare";

export interface FollowerStatus {
  readonly id: MemberId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
  /** Ticks since its last word. */
  readonly silentTicks: number;
  /** It has lost data and has not been given all of it back. */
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
  /** The last index in memory, and the last that is durable here. */
  readonly last: LogIndex;
  readonly durable: LogIndex;
  /** The index that the newest snapshot covers; 0 if there is none. */
  readonly snapshot: LogIndex | 0;
  readonly membership: Membership;
  /** Of the group that this member belongs to; null while it does not know. */
  readonly groupId: GroupId | null;
  /**
   * The lowest format that all members, voters and learners, have said to read, as far as this one has heard. Who says
   * none, or has not been heard of since this process began, counts as 3.
   */
  readonly commonFormat: number;
  /** What this member has lost and not made up for yet (healing.ts); it has no vote until then. */
  readonly healing: "damage" | "amnesia" | null;
  /** Why it does not stand for election, and what helps where nobody leads; null if it does. */
  readonly impediment: string | null;
  /** Known to the leader only; empty on the others. */
  readonly followers: readonly FollowerStatus[];
}

export function statusOf(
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
  const { healing, damage, lostEnd, lacking } = core;
  if (healing?.kind === "damage") {
    const place = damage ?? "at an earlier start";
    const vote =
      lostEnd === null
        ? "where it ended is not known, so this member votes for nobody"
        : `this member votes for one that has entry ${lostEnd.index}`;
    return `the log is damaged (${place}); ${vote}, and a leader makes it good. ${RECOVERY}`;
  }
  if (lacking === null || !lacksCommitted(core)) return null;
  return `entry ${lacking.index}, which was committed, is missing here: a member that has it must lead. ${RECOVERY}`;
}

function followersOf(core: RaftState): readonly FollowerStatus[] {
  if (core.role.kind !== "leader") return [];
  return [...core.role.progress].map(([id, { match, next, mode, heardAt, healsAt }]) => ({
    id,
    match,
    next,
    state: mode.kind,
    silentTicks: core.now - heardAt,
    healing: healsAt !== null,
  }));
}
