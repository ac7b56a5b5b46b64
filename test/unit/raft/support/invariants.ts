// The safety invariants of a cluster: the properties of the Raft paper's figure 3, overlapping quorums between
// committed configurations, and linearizable reads.

import type { Output } from "../../../../src/raft/io.ts";
import { groupIdOf } from "../../../../src/raft/membership/group-id.ts";
import { configurationsIn } from "../../../../src/raft/membership/membership-entry.ts";
import type { Entry, Membership } from "../../../../src/raft/types.ts";
import { type CoreCluster, formatEntry, type Member } from "./core-cluster.ts";

export class Invariants {
  /** The first entry reported as committed at each index. */
  readonly committed: Map<number, string> = new Map();
  readonly leaders: Map<number, string> = new Map();
  /** Committed memberships by index. */
  readonly memberships: Map<number, Membership> = new Map();
  highestCommitted = 0;
  /** Snapshots installed from a leader. */
  restores = 0;
  /** Completed log repairs. */
  repairs = 0;
  reads = 0;
  /** True once any member has a group id. */
  hasGroupId = false;
  private readonly initialMembership: Membership;
  private readonly name: string;
  /** The highest committed index at the start of each read, by read id. */
  private readonly readStarts: Map<number, number> = new Map();

  constructor(name: string, initialMembership: Membership) {
    this.name = name;
    this.initialMembership = initialMembership;
  }

  watch(member: Member, output: Output): void {
    if (output.restore !== null) this.restores++;
    this.repairs += output.logEvents.filter(({ event }) => event === "raft.log-repaired").length;
    for (const entry of output.committed) this.checkCommitted(entry);
    if (output.roleChange?.role === "leader") this.checkLeader(output.roleChange.term, member);
    for (const read of output.reads) {
      if (read.ok) this.checkRead(read.id, read.index);
    }
  }

  startRead(id: number): void {
    this.readStarts.set(id, this.highestCommitted);
  }

  /**
   * Log matching: logs with the same index and term are identical up to there, and agree with the committed entries.
   */
  checkLogs(cluster: CoreCluster): void {
    const all = [...cluster.members.values()];
    this.checkGroups(all);
    for (const member of all) {
      this.checkCommittedPrefix(member);
      for (const other of all) if (member.id < other.id) this.checkMatching(member, other);
    }
  }

  /** Consecutive committed configurations must have overlapping quorums. */
  checkMemberships(): void {
    let before = this.initialMembership;
    for (const index of [...this.memberships.keys()].sort((a, b) => a - b)) {
      const next = this.memberships.get(index) ?? before;
      if (!isValidSuccessor(before, next))
        this.fail(`the membership at ${index} is not a valid successor of the previous one`);
      before = next;
    }
  }

  /** All members must enforce the same group id, or they could never talk to each other again. */
  private checkGroups(members: readonly Member[]): void {
    const ids = new Set(members.map(({ core }) => groupIdOf(core)).filter((id) => id !== null));
    if (ids.size > 1) this.fail(`members belong to different groups: ${[...ids].join(" and ")}`);
    if (ids.size === 1) this.hasGroupId = true;
  }

  /** State machine safety: no two members apply different entries at one index. */
  private checkCommitted(entry: Entry): void {
    const known = this.committed.get(entry.index);
    if (known !== undefined && known !== formatEntry(entry)) {
      this.fail(`index ${entry.index} was committed as ${known} and as ${formatEntry(entry)}`);
    }
    this.committed.set(entry.index, formatEntry(entry));
    for (const { index, membership } of configurationsIn([entry])) this.memberships.set(index, membership);
    this.highestCommitted = Math.max(this.highestCommitted, entry.index);
  }

  /** Election safety: at most one leader in a term. */
  private checkLeader(term: number, member: Member): void {
    const known = this.leaders.get(term);
    if (known !== undefined && known !== member.id) this.fail(`two leaders in term ${term}`);
    if (known === undefined) this.checkComplete(member);
    this.leaders.set(term, member.id);
  }

  /** Leader completeness: a new leader holds every entry that was committed before. */
  private checkComplete(member: Member): void {
    const { log } = member.core;
    for (let index = log.baseIndex + 1; index <= this.highestCommitted; index++) {
      const held = log.entries[index - log.baseIndex - 1];
      if (held === undefined || formatEntry(held) !== this.committed.get(index)) {
        this.fail(`the leader of term ${member.core.term} lacks committed entry ${index}`);
      }
    }
  }

  /** Linearizability: a read sees everything committed before it started. */
  private checkRead(id: number, index: number): void {
    const committedAtStart = this.readStarts.get(id) ?? 0;
    this.reads++;
    if (index < committedAtStart)
      this.fail(`read ${id} is served at ${index} although ${committedAtStart} was committed before it`);
  }

  private checkCommittedPrefix(member: Member): void {
    for (const entry of member.core.log.entries) {
      if (entry.index > member.core.commit) break;
      if (this.committed.get(entry.index) !== formatEntry(entry)) {
        this.fail(`${member.id} holds another entry at committed index ${entry.index}`);
      }
    }
  }

  private checkMatching(member: Member, other: Member): void {
    const otherEntries = new Map(other.core.log.entries.map((entry) => [entry.index, entry]));
    let agreed = false;
    for (const entry of [...member.core.log.entries].reverse()) {
      const held = otherEntries.get(entry.index);
      if (held === undefined) continue;
      if (held.term === entry.term) agreed = true;
      if (agreed && formatEntry(held) !== formatEntry(entry)) {
        this.fail(`logs of ${member.id} and ${other.id} differ below a match at ${entry.index}`);
      }
    }
  }

  private fail(message: string): never {
    throw new Error(`${this.name}: ${message}`);
  }
}

function isValidSuccessor(before: Membership, next: Membership): boolean {
  const same = (a: readonly string[], b: readonly string[]): boolean =>
    [...a].sort().join() === [...b].sort().join();
  if (before.outgoing.length > 0) return next.outgoing.length === 0 && same(before.voters, next.voters);
  return next.outgoing.length > 0 ? same(next.outgoing, before.voters) : same(next.voters, before.voters);
}
