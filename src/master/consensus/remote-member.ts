// The main thread's proxy for the Raft thread. It caches the last status and assigns entry indexes locally, so that the
// state can run ahead of the log without a round trip.
import { asIndex, type LogIndex, type MemberId } from "../../kernel/ids.ts";
import type { Entry, Membership, MembershipChange, RoleStatus } from "../../raft/index.ts";
import { ENTRIES_IN_TRANSIT_BYTES_MAX } from "../limits.ts";
import type { MemberMetrics } from "../metrics/types.ts";
import type { FatalCause } from "../options.ts";
import { type Channel, copyForTransfer } from "./channel.ts";
import { unbundleEntries } from "./entry-bundle.ts";
import {
  type MemberRpc,
  type MemberStatus,
  type ProposalPermit,
  type SnapshotStream,
  type ToDecider,
  type ToMember,
  transitBytes,
} from "./messages.ts";
import { ThreadRpc } from "./thread-rpc.ts";

/** Applied entries are reported in steps of this size, because each report wakes the Raft thread. */
const APPLIED_REPORT_BYTES = ENTRIES_IN_TRANSIT_BYTES_MAX / 16;

/** Callbacks from the Raft thread, in the order of the events. */
export interface Decider {
  /** Applies committed entries, excluding the main thread's own proposals from this term. */
  applyCommitted(entries: readonly Entry[]): void;
  /** Everything up to this index is committed. */
  onCommitted(index: LogIndex): void;
  restore(index: LogIndex, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  onRoleChange(role: RoleStatus): void;
  onFatal(reason: string, cause: FatalCause): void;
}

export class RemoteMember {
  readonly #channel: Channel<ToMember, ToDecider>;
  readonly #decider: Decider;
  readonly #rpc: ThreadRpc<MemberRpc>;
  #status: MemberStatus;
  /** The last known index, including local proposals. */
  #last: LogIndex;
  #committed: LogIndex;
  #isOpen = false;
  #closeSequence = 0;
  #unreportedBytes = 0;

  constructor(channel: Channel<ToMember, ToDecider>, status: MemberStatus, decider: Decider) {
    this.#channel = channel;
    this.#decider = decider;
    this.#status = status;
    this.#last = asIndex(status.last);
    this.#committed = asIndex(0);
    this.#rpc = new ThreadRpc((message, transfer) => channel.post(message, transfer), {
      restore: (snapshot: SnapshotStream) => this.#restore(snapshot),
    });
    channel.listen((message) => this.#onMessage(message));
  }

  async start(): Promise<void> {
    await this.#rpc.call("start", null);
  }

  /** Transfers leadership if possible and waits for pending writes. */
  async stop(): Promise<void> {
    this.#isOpen = false;
    await this.#rpc.call("stop", null);
  }

  /** Whether `propose` may be called. */
  acceptsProposals(): boolean {
    return this.#isOpen;
  }

  /** @returns the entry's index, or null if the log is closed to proposals */
  propose(payload: Uint8Array): LogIndex | null {
    if (!this.#isOpen) return null;
    const first = asIndex(this.#last + 1);
    this.#last = first;
    const bytes = copyForTransfer(payload);
    this.#channel.post({ kind: "propose", term: this.#status.term, first, payload: bytes }, [bytes.buffer]);
    return first;
  }

  /**
   * Resolves once leadership is confirmed and all entries committed before the call have been delivered. Rejects
   * otherwise.
   */
  async confirmRead(): Promise<void> {
    await this.#rpc.call("confirmRead", null);
  }

  measure(): Promise<MemberMetrics> {
    return this.#rpc.call("measure", null);
  }

  async saveSnapshot(index: LogIndex, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const stream = this.#rpc.openStream(chunks);
    try {
      await this.#rpc.call("saveSnapshot", { index, stream });
    } finally {
      this.#rpc.closeStream(stream);
    }
  }

  /** Returns a page of committed entries from this index, and the commit index. */
  async readCommitted(
    from: LogIndex,
  ): Promise<{ readonly entries: readonly Entry[]; readonly commit: LogIndex }> {
    const { entries, commit } = await this.#rpc.call("readCommitted", from);
    return { entries: unbundleEntries(entries), commit };
  }

  /** Does nothing if there is no snapshot. */
  async readSnapshot(
    use: (index: LogIndex, chunks: AsyncIterable<Uint8Array>) => Promise<void>,
  ): Promise<void> {
    const snapshot = await this.#rpc.call("openSnapshot", null);
    if (snapshot !== null) await use(snapshot.index, this.#rpc.readStream(snapshot.stream));
  }

  transferLeadership(to: MemberId | null): void {
    this.#channel.post({ kind: "transfer", to, closeSequence: this.#close() });
  }

  async changeMembership(change: MembershipChange): Promise<Membership> {
    const membership = await this.#rpc.call("changeMembership", { change, closeSequence: this.#close() });
    this.#status = { ...this.#status, membership };
    return membership;
  }

  /** The last status received, updated with the local indexes. */
  status(): MemberStatus {
    const committed = this.#committed;
    return {
      ...this.#status,
      applied: committed,
      commit: asIndex(Math.max(committed, this.#status.commit)),
      last: asIndex(Math.max(this.#last, committed)),
    };
  }

  /** The last commit index delivered to this thread. */
  committed(): LogIndex {
    return this.#committed;
  }

  /** Also on a follower, because a permit for a new term may be on its way. */
  #close(): number {
    this.#isOpen = false;
    this.#closeSequence += 1;
    return this.#closeSequence;
  }

  #open({ last, closeSequence }: ProposalPermit): void {
    if (closeSequence !== this.#closeSequence) return;
    this.#last = last;
    this.#isOpen = true;
  }

  #onMessage(message: ToDecider): void {
    switch (message.kind) {
      case "entries":
        this.#onEntries(unbundleEntries(message.entries));
        break;
      case "committed":
        this.#committed = message.index;
        this.#decider.onCommitted(message.index);
        break;
      case "role":
        this.#onRole(message);
        break;
      case "open":
        if (message.term === this.#status.term) this.#open(message.open);
        break;
      case "status":
        this.#status = message.status;
        break;
      case "ping":
        this.#channel.post({ kind: "pong" });
        break;
      case "fatal":
        this.#rpc.close(new Error(message.reason));
        this.#decider.onFatal(message.reason, message.cause);
        break;
      default:
        this.#rpc.onMessage(message);
    }
  }

  #onEntries(entries: readonly Entry[]): void {
    this.#committed = entries.at(-1)?.index ?? this.#committed;
    this.#decider.applyCommitted(entries);
    this.#unreportedBytes += transitBytes(entries);
    if (this.#unreportedBytes < APPLIED_REPORT_BYTES) return;
    this.#channel.post({ kind: "applied", bytes: this.#unreportedBytes });
    this.#unreportedBytes = 0;
  }

  #onRole({ role, open, status }: Extract<ToDecider, { kind: "role" }>): void {
    this.#status = status;
    this.#isOpen = false;
    if (role.role !== "leader") this.#last = asIndex(status.last);
    if (open !== null) this.#open(open);
    this.#decider.onRoleChange(role);
  }

  async #restore({ index, stream }: SnapshotStream): Promise<null> {
    await this.#decider.restore(index, this.#rpc.readStream(stream));
    this.#committed = index;
    return null;
  }
}
