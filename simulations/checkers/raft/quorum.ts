// Checks that committed entries are durable on a majority (on both majorities during joint consensus), and that the log
// alone determines the membership. Durability is observed at the disks, not taken from the members.
import type { Entry, Membership, RaftStatus } from "../../../src/raft/index.ts";
import { type Check, createCheck } from "../check.ts";

const checkDurable: Check = createCheck("durable-on-quorum");
const checkSame: Check = createCheck("same-membership");

/** The durable log of one member. */
interface DurableLog {
  /** The last index covered by a snapshot. */
  base: number;
  last: number;
  readonly terms: Map<number, number>;
}

export class RaftQuorum {
  readonly #held = new Map<string, DurableLog>();
  readonly #memberships = new Map<number, string>();
  #checked = 0;

  /** Records that an append is durable. */
  durable(member: string, entries: readonly Entry[]): void {
    const log = this.#of(member);
    for (const { index, term } of entries) {
      log.terms.set(index, term);
      log.last = index;
    }
  }

  /** Records that a durable snapshot covers the member's log up to this index. */
  covered(member: string, index: number): void {
    const log = this.#of(member);
    log.base = Math.max(log.base, index);
  }

  /** Checks a leader's commit index. @param term the term of the entry at that index */
  committed({ self, commit, membership }: RaftStatus, term: number): void {
    if (commit <= this.#checked) return;
    this.#checked = commit;
    const has = (member: string): boolean => this.#has(member, commit, term);
    const groups = [membership.voters, membership.outgoing].filter((group) => group.length > 0);
    for (const group of groups) {
      const holders = group.filter(has);
      checkDurable(
        holders.length * 2 > group.length,
        "a committed entry is not durable on a majority",
        () => ({
          self,
          term,
          commit,
          group,
          holders,
        }),
      );
    }
  }

  /** Checks the membership of a member whose whole log is committed. A joining member has none yet. */
  settled({ self, commit, membership }: RaftStatus): void {
    if (membership.voters.length === 0) return;
    const text = formatMembership(membership);
    const known = this.#memberships.get(commit) ?? text;
    this.#memberships.set(commit, known);
    checkSame(known === text, "two members have different memberships at the same index", () => ({
      self,
      commit,
      known,
      own: text,
    }));
  }

  #has(member: string, index: number, term: number): boolean {
    const { base, last, terms } = this.#of(member);
    return index <= base || (index <= last && terms.get(index) === term);
  }

  #of(member: string): DurableLog {
    const known = this.#held.get(member);
    if (known !== undefined) return known;
    const fresh: DurableLog = { base: 0, last: 0, terms: new Map() };
    this.#held.set(member, fresh);
    return fresh;
  }
}

function formatMembership({ voters, outgoing, learners }: Membership): string {
  return [voters, outgoing, learners].map((group) => group.toSorted().join(" ")).join(" | ");
}
