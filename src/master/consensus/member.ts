// The Raft thread: runs this master's Raft node and log, so that heartbeats and votes continue however busy the main
// thread is. If the main thread stops responding, the member keeps running but transfers leadership.
import { InvariantError } from "../../kernel/assert.ts";
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import { openLog } from "../../log/index.ts";
import {
  createRaftNode,
  type Entry,
  HistoryConflictError,
  type Membership,
  type MembershipChange,
  MembershipError,
  type RaftNode,
  type RoleStatus,
  type SnapshotMeta,
} from "../../raft/index.ts";
import { MEMBER_STATUS_MS, OPEN_LOG_POLL_MS } from "../limits.ts";
import type { FatalCause, MemberOptions } from "../options.ts";
import { LogStorage } from "../storage/log-storage.ts";
import { repairWithPeers } from "../storage/repair-choice.ts";
import { TimerGroup } from "../timers.ts";
import type { Channel } from "./channel.ts";
import { readCommittedPage } from "./committed-page.ts";
import type {
  DeciderRpc,
  MemberRpc,
  MemberStatus,
  ProposalPermit,
  SnapshotToSave,
  ToDecider,
  ToMember,
} from "./messages.ts";
import { Outbox } from "./outbox.ts";
import { ProposalQueue } from "./proposals.ts";
import { raftOptions } from "./raft-options.ts";
import { ThreadRpc } from "./thread-rpc.ts";
import { MainThreadWatchdog } from "./watchdog.ts";

/** The information that the main thread needs in order to start, available once the log is open. */
export interface OpenedMember {
  /** The index of the newest snapshot on disk, or 0. */
  readonly snapshotIndex: LogIndex;
  readonly status: MemberStatus;
  /** Direct access for observers in the same thread. */
  readonly raft: Pick<RaftNode, "readCommitted" | "status">;
}

/**
 * Opens the log. The member joins the cluster when the main thread calls `start`.
 * @throws LogCorruptionError if the log is corrupt and cannot be repaired
 */
export async function openMember(
  options: MemberOptions,
  channel: Channel<ToDecider, ToMember>,
): Promise<OpenedMember> {
  const { self, members, clock, disk, directory, logger, archive } = options;
  const startedMs = clock.monotonicMs();
  const initialMembers = options.joining === true ? [] : members.map(({ id }) => id);
  const opened = await openLog({
    disk,
    directory,
    logger,
    repair: repairWithPeers(self, initialMembers),
    limits: options.tuning?.log ?? {},
    ...(archive === undefined ? {} : { archive }),
  });
  const storage = await LogStorage.open(opened, clock);
  return new Member(options, storage, channel, clock.monotonicMs() - startedMs).opened();
}

class Member {
  readonly #options: MemberOptions;
  readonly #storage: LogStorage;
  readonly #channel: Channel<ToDecider, ToMember>;
  readonly #outbox: Outbox;
  readonly #rpc: ThreadRpc<DeciderRpc>;
  readonly #node: RaftNode;
  readonly #proposals: ProposalQueue;
  readonly #timers: TimerGroup;
  readonly #openedInMs: number;
  #role: RoleStatus | null = null;
  /** The sequence number of the last `Closing` from the main thread. */
  #closeSequence = 0;
  #isClosed = true;
  #changes = 0;
  #sentStatus: MemberStatus | null = null;
  readonly #watchdog: MainThreadWatchdog;

  constructor(
    options: MemberOptions,
    storage: LogStorage,
    channel: Channel<ToDecider, ToMember>,
    openedInMs: number,
  ) {
    this.#openedInMs = openedInMs;
    this.#options = options;
    this.#storage = storage;
    this.#channel = channel;
    this.#outbox = new Outbox(channel, options.clock);
    this.#timers = new TimerGroup(options.clock);
    this.#watchdog = new MainThreadWatchdog(options.clock);
    this.#rpc = new ThreadRpc(
      (message, transfer) => this.#outbox.post(message, transfer),
      this.#rpcHandlers(),
    );
    this.#node = this.#createNode();
    this.#proposals = new ProposalQueue(options.clock, (payload) => this.#node.propose(payload));
    channel.listen((message) => this.#onMessage(message));
  }

  opened(): OpenedMember {
    return {
      snapshotIndex: this.#storage.snapshot()?.index ?? asIndex(0),
      status: this.#status(),
      raft: this.#node,
    };
  }

  #createNode(): RaftNode {
    const stateMachine = {
      applyCommitted: (entries: readonly Entry[]) => this.#onCommitted(entries),
      restore: (meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>) => this.#restore(meta, chunks),
      onRoleChange: (role: RoleStatus) => this.#onRoleChange(role),
    };
    return createRaftNode(
      raftOptions(this.#options, this.#storage, stateMachine, (reason, cause) => this.#fatal(reason, cause)),
    );
  }

  #rpcHandlers(): MemberRpc {
    return {
      start: async () => {
        this.#timers.every(MEMBER_STATUS_MS, () => this.#checkMainThread());
        await this.#node.start();
        return null;
      },
      measure: async () => ({
        status: this.#status(),
        log: this.#storage.written(),
        appends: this.#storage.appends.snapshot(),
        snapshotBytes: this.#storage.snapshotBytes(),
        openedInMs: this.#openedInMs,
        lag: this.#options.lag?.() ?? null,
      }),
      confirmRead: () => this.#node.readIndex(),
      saveSnapshot: (snapshot) => this.#saveSnapshot(snapshot),
      readCommitted: async (from) => readCommittedPage(this.#node, from),
      openSnapshot: () => this.#openSnapshot(),
      changeMembership: ({ change, closeSequence }) => {
        this.#close(closeSequence);
        return this.#changeMembership(change);
      },
      stop: async () => {
        this.#timers.cancelAll();
        await this.#node.stop();
        await this.#storage.close();
        return null;
      },
    };
  }

  #onMessage(message: ToMember): void {
    switch (message.kind) {
      case "propose":
        this.#proposals.add(message);
        break;
      case "transfer":
        this.#close(message.closeSequence);
        this.#node.transferLeadership(message.to ?? undefined);
        break;
      case "applied":
        this.#outbox.acknowledge(message.bytes);
        break;
      case "pong":
        this.#watchdog.onPong();
        break;
      default:
        this.#rpc.onMessage(message);
    }
  }

  /** The main thread already has its own proposals, so it gets only the commit index for them. */
  #onCommitted(entries: readonly Entry[]): void {
    const foreign = entries.filter((entry) => !this.#proposals.isOwn(entry));
    if (foreign.length === entries.length) this.#outbox.postEntries(entries);
    else {
      for (const entry of foreign) this.#outbox.postEntries([entry]);
      const last = entries.at(-1);
      if (last !== undefined) this.#outbox.post({ kind: "committed", index: last.index });
    }
  }

  #onRoleChange(role: RoleStatus): void {
    this.#role = role;
    this.#isClosed = true;
    if (role.role !== "leader") this.#proposals.endTerm();
    else this.#watchdog.restart();
    const open = this.#tryOpen();
    this.#outbox.post({ kind: "role", role, open, status: this.#status() });
    if (role.ready && open === null) this.#openSoon();
  }

  #close(closeSequence: number): void {
    this.#closeSequence = closeSequence;
    this.#isClosed = true;
    this.#openSoon();
  }

  /** Opens the log for proposals. Returns null if this member is not the leader or may still append entries itself. */
  #tryOpen(): ProposalPermit | null {
    const { role, term, ready } = this.#role ?? {};
    if (role !== "leader" || ready !== true || term === undefined || this.#changes > 0) return null;
    if (!this.#node.acceptsProposals() || !this.#proposals.isEmpty()) return null;
    const { last, membership } = this.#node.status();
    const { self } = this.#options;
    if (membership.outgoing.length > 0 || !membership.voters.includes(self)) return null;
    this.#isClosed = false;
    const end = asIndex(Math.max(last, this.#proposals.last()));
    this.#proposals.startTerm(term, end);
    return { last: end, closeSequence: this.#closeSequence };
  }

  #openSoon(): void {
    this.#options.clock.after(OPEN_LOG_POLL_MS, () => {
      const { role, term, ready } = this.#role ?? {};
      if (!this.#isClosed || role !== "leader" || ready !== true || term === undefined) return;
      const open = this.#tryOpen();
      if (open === null) this.#openSoon();
      else this.#outbox.post({ kind: "open", term, open });
    });
  }

  async #changeMembership(change: MembershipChange): Promise<Membership> {
    // Its entry would take the index of a waiting proposal.
    if (!this.#proposals.isEmpty()) throw new MembershipError("busy");
    this.#changes += 1;
    try {
      return await this.#node.changeMembership(change);
    } finally {
      this.#changes -= 1;
      this.#sendStatus();
    }
  }

  async #saveSnapshot({ index, stream }: SnapshotToSave): Promise<null> {
    await this.#node.saveSnapshot(index, this.#rpc.readStream(stream));
    return null;
  }

  async #restore(meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const stream = this.#rpc.openStream(chunks);
    await this.#rpc.call("restore", { index: meta.index, stream });
    this.#rpc.closeStream(stream);
  }

  /** The snapshot stays open until the main thread finishes or cancels the stream. */
  #openSnapshot(): ReturnType<MemberRpc["openSnapshot"]> {
    return new Promise((resolve, reject) => {
      const read = this.#node.readSnapshot(
        ({ index }, chunks) =>
          new Promise<void>((onDone) => {
            resolve({ index, stream: this.#rpc.openStream(withOnDone(chunks, onDone)) });
          }),
      );
      read.then(() => resolve(null), reject);
    });
  }

  #checkMainThread(): void {
    this.#sendStatus();
    if (this.#role?.role !== "leader") return;
    this.#channel.post({ kind: "ping" });
    const silentMs = this.#watchdog.check();
    if (silentMs === null) return;
    this.#options.logger.error("the main thread is unresponsive: transferring leadership", {
      silentMs: Math.round(silentMs),
    });
    this.#node.transferLeadership();
  }

  /** Sends the status if it has changed. A leader always sends it, because it includes follower progress. */
  #sendStatus(): void {
    const status = this.#status();
    const before = this.#sentStatus;
    const hasChanged =
      status.role === "leader" ||
      before?.leader !== status.leader ||
      before.membership !== status.membership ||
      before.groupId !== status.groupId ||
      before.archive?.kind !== status.archive?.kind ||
      before.archive?.gapUntilMs !== status.archive?.gapUntilMs ||
      before.healing !== status.healing ||
      before.impediment !== status.impediment;
    if (!hasChanged) return;
    this.#sentStatus = status;
    this.#outbox.post({ kind: "status", status });
  }

  #status(): MemberStatus {
    return { ...this.#node.status(), archive: this.#storage.archiveHealth() };
  }

  #fatal(reason: string, cause: unknown): void {
    this.#timers.cancelAll();
    this.#channel.post({ kind: "fatal", reason, cause: causeOf(cause) });
  }
}

function causeOf(error: unknown): FatalCause {
  if (error instanceof HistoryConflictError) return "diverged";
  return error instanceof InvariantError ? "bug" : "disk";
}

/**
 * Calls `onDone` when the iteration finishes or is canceled. A generator cannot: its `finally` block does not run if it
 * never started.
 */
function withOnDone(chunks: AsyncIterable<Uint8Array>, onDone: () => void): AsyncIterable<Uint8Array> {
  return {
    [Symbol.asyncIterator]() {
      const iterator = chunks[Symbol.asyncIterator]();
      return {
        async next() {
          const result = await iterator.next();
          if (result.done === true) onDone();
          return result;
        },
        async return() {
          onDone();
          return { done: true, value: undefined };
        },
      };
    },
  };
}
