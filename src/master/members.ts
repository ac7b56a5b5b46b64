// The cluster's membership as shown to operators and clients, and the membership changes that operators request.
import { normalizeAddress } from "../kernel/address.ts";
import type { LogIndex, MemberId } from "../kernel/ids.ts";
import type { Clock } from "../kernel/ports.ts";
import {
  type Membership,
  type MembershipChange,
  MembershipError,
  type MembershipRejection,
  type RaftStatus,
} from "../raft/index.ts";
import type { RemoteMember } from "./consensus/remote-member.ts";
import { FOLLOWER_SILENCE_MS_MAX, TRANSFER_POLL_MS, TRANSFER_TIMEOUT_MS } from "./limits.ts";
import type { MasterMember } from "./options.ts";

export type { MembershipChange } from "../raft/index.ts";

export interface MemberView {
  readonly id: MemberId;
  /** The `host:port` of Raft and of the API, or "" if unknown. */
  readonly raftAddress: string;
  readonly apiAddress: string;
  /** A "leaving" member votes until the current change commits. A "learner" receives the log but does not vote. */
  readonly kind: "voter" | "leaving" | "learner";
  /** Only the leader reports progress, and only for other members. */
  readonly progress: {
    readonly match: LogIndex;
    readonly state: "probe" | "replicate" | "snapshot";
    /** The member lost data and does not count toward a quorum until its log is repaired. */
    readonly healing: boolean;
    /** The leader has heard from it within FOLLOWER_SILENCE_MS_MAX. */
    readonly isResponding: boolean;
  } | null;
}

export type MembersOutcome =
  | { readonly kind: "done"; readonly members: readonly MemberView[] }
  /** After "lost-leadership" the change may still commit. */
  | { readonly kind: "refused"; readonly reason: MembershipRejection };

export type TransferOutcome =
  | { readonly kind: "done"; readonly leader: MemberId }
  | {
      readonly kind: "refused";
      readonly reason: "not-leader" | "unknown-member" | "not-voter" | "last-voter";
    }
  /** The transfer timed out: the target did not catch up in time or did not win the election. */
  | { readonly kind: "failed" };

export class Members {
  private readonly node: RemoteMember;
  private readonly configured: readonly MasterMember[];
  private readonly clock: Clock;
  private readonly tickMs: number;
  /** Every redirect reads the members, and parsing their addresses would cost more than the redirect. */
  private readonly normalizedAddresses = new Map<string, string>();

  /** @param configured fallback addresses for members whose contacts are not in the membership */
  constructor(node: RemoteMember, configured: readonly MasterMember[], clock: Clock, tickMs: number) {
    this.node = node;
    this.configured = configured;
    this.clock = clock;
    this.tickMs = tickMs;
  }

  /** Sorted by id. */
  view(): readonly MemberView[] {
    const status = this.node.status();
    const { voters, outgoing, learners } = status.membership;
    const ids = [...new Set([...voters, ...outgoing, ...learners])].sort();
    return ids.map((id) => this.viewOf(status, id));
  }

  /**
   * True if the initial members in this master's flags are no longer a majority of the voters. If they lost their data
   * while cut off from the others, they would bootstrap a second group.
   */
  hasOutgrownInitialMembers(): boolean {
    const { voters } = this.node.status().membership;
    const initialMembers = voters.filter((voter) => this.configured.some(({ id }) => id === voter));
    return initialMembers.length * 2 <= voters.length && voters.length > 0;
  }

  async change(change: MembershipChange): Promise<MembersOutcome> {
    try {
      await this.node.changeMembership(change);
      return { kind: "done", members: this.view() };
    } catch (error) {
      if (error instanceof MembershipError) return { kind: "refused", reason: error.reason };
      throw error;
    }
  }

  /** @param to null for the most up-to-date voter */
  async transfer(to: MemberId | null): Promise<TransferOutcome> {
    const { role, self, membership } = this.node.status();
    if (role !== "leader") return { kind: "refused", reason: "not-leader" };
    if (to === self) return { kind: "done", leader: self };
    const rejection = validateTransferTarget(membership, self, to);
    if (rejection !== null) return { kind: "refused", reason: rejection };
    this.node.transferLeadership(to);
    for (let waitedMs = 0; waitedMs < TRANSFER_TIMEOUT_MS; waitedMs += TRANSFER_POLL_MS) {
      await new Promise<void>((resolve) => void this.clock.after(TRANSFER_POLL_MS, resolve));
      const { leader } = this.node.status();
      if (leader !== null && leader !== self) return { kind: "done", leader };
    }
    return { kind: "failed" };
  }

  private normalize(address: string): string {
    const normalized = this.normalizedAddresses.get(address) ?? normalizeAddress(address);
    this.normalizedAddresses.set(address, normalized);
    return normalized;
  }

  private viewOf({ membership, followers }: RaftStatus, id: MemberId): MemberView {
    const contact = membership.contacts[id];
    const configured = this.configured.find((member) => member.id === id);
    const follower = followers.find((candidate) => candidate.id === id);
    return {
      id,
      raftAddress: this.normalize(contact?.raftAddress || configured?.raftAddress || ""),
      apiAddress: this.normalize(contact?.apiAddress || configured?.apiAddress || ""),
      kind: kindOf(membership, id),
      progress:
        follower === undefined
          ? null
          : {
              match: follower.match,
              state: follower.state,
              healing: follower.healing,
              isResponding: follower.silentTicks * this.tickMs <= FOLLOWER_SILENCE_MS_MAX,
            },
    };
  }
}

function kindOf({ voters, outgoing }: Membership, id: MemberId): MemberView["kind"] {
  if (voters.includes(id)) return "voter";
  return outgoing.includes(id) ? "leaving" : "learner";
}

function validateTransferTarget(
  { voters, outgoing, learners }: Membership,
  self: MemberId,
  to: MemberId | null,
): "unknown-member" | "not-voter" | "last-voter" | null {
  if (to === null) return voters.some((voter) => voter !== self) ? null : "last-voter";
  if (voters.includes(to)) return null;
  return learners.includes(to) || outgoing.includes(to) ? "not-voter" : "unknown-member";
}
