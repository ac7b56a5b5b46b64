// Connects the log, Raft and the state: applies committed entries, takes snapshots, and leads when elected
// (leader/leader-term.ts). All I/O is injected, so the simulator runs the same code. Streams, HTTP and wire formats are
// in src/api.
import { WORK_PER_CYCLE_MAX } from "../allocator/constraints/limits.ts";
import { ConstraintCache } from "../allocator/index.ts";
import { InvariantError } from "../kernel/assert.ts";
import { asIndex, asTerm, type LogIndex, type MemberId, type Millis, type Term } from "../kernel/ids.ts";
import type { Clock } from "../kernel/ports.ts";
import { type Entry, isOwn, type RoleStatus } from "../raft/index.ts";
import { decodeEntry } from "../state/codec.ts";
import type { Command } from "../state/commands.ts";
import type { Effect } from "../state/effects.ts";
import type { Event } from "../state/events.ts";
import type { ClusterState } from "../state/model.ts";
import { Checkpoints } from "./checkpoints.ts";
import { type Channel, channelPair } from "./consensus/channel.ts";
import { type OpenedMember, openMember } from "./consensus/member.ts";
import type { ToDecider, ToMember } from "./consensus/messages.ts";
import { type Decider, RemoteMember } from "./consensus/remote-member.ts";
import type { ClusterCounts } from "./counts/cluster-counts.ts";
import { CycleTimes } from "./counts/cycle-times.ts";
import type { MasterMeasures, MemberMeasures } from "./counts/measures.ts";
import { LeaderTerm } from "./leader-term.ts";
import { MEASURE_MS_MAX } from "./limits.ts";
import {
  Members,
  type MembershipChange,
  type MembersOutcome,
  type MemberView,
  type TransferOutcome,
} from "./members.ts";
import type { DeciderOptions, FatalCause, MasterOptions } from "./options.ts";
import { snapshotInterval } from "./raft-options.ts";
import { replay } from "./rebuilding.ts";
import { createReplica, type Replica, type ReplicaTuning } from "./replica.ts";
import { stateFrom } from "./restoring.ts";
import type { EffectSink, HistoryEntry, Master, MasterStatus, Outcome } from "./types.ts";

export type { FatalCause, MasterMember, MasterOptions } from "./options.ts";

/** The data that the main thread receives once the log is open. */
export type Opened = Pick<OpenedMember, "snapshotIndex" | "status">;

/**
 * Creates the main thread's side of a master. `start` joins the cluster.
 * @param channel to the Raft thread, which has already opened the log
 */
export function createDecider(
  options: DeciderOptions,
  channel: Channel<ToMember, ToDecider>,
  opened: Opened,
): Master {
  return new MasterLoop(options, channel, opened);
}

/**
 * Runs both sides in one thread, optionally with separate clocks. `start` joins the cluster.
 * @throws LogCorruptionError if the log is corrupt and cannot be repaired
 */
export async function createMaster(
  options: MasterOptions,
  memberClock: Clock = options.clock,
): Promise<Master & Pick<OpenedMember, "raft">> {
  const [toMember, toDecider] = channelPair<ToMember, ToDecider>(options.clock, memberClock);
  const opened = await openMember({ ...options, clock: memberClock }, toDecider);
  return Object.assign(new MasterLoop(options, toMember, opened), { raft: opened.raft });
}

class MasterLoop implements Master {
  private readonly options: DeciderOptions;
  private readonly node: RemoteMember;
  private readonly membership: Members;
  private readonly replica: Replica;
  private readonly constraintCache: ConstraintCache = new ConstraintCache({ workMax: WORK_PER_CYCLE_MAX });
  private readonly cycleTimes: CycleTimes = new CycleTimes();
  private readonly checkpoints: Checkpoints;
  private sink: EffectSink | null = null;
  /** Set from when this member has applied the whole log as leader until it steps down. */
  private term: LeaderTerm | null = null;
  private role: RoleStatus = { role: "follower", term: asTerm(0), leader: null, ready: false };
  /** The last leader reported to the sink. Undefined at startup and while this member leads. */
  private toldLeader: MemberId | null | undefined;
  private rebuilding = false;
  private advised = false;
  private stopped = false;

  constructor(options: DeciderOptions, channel: Channel<ToMember, ToDecider>, opened: Opened) {
    this.options = options;
    this.replica = createReplica(
      options.clock,
      (index, own, leaders) =>
        this.fatal(`state digest at index ${index} is ${own}, the leader's is ${leaders}`, "diverged"),
      this.replicaTuning(opened),
    );
    this.checkpoints = this.createCheckpoints(opened.snapshotIndex);
    this.node = new RemoteMember(channel, opened.status, this.decider());
    this.membership = new Members(this.node, options.members, options.clock);
  }

  async start(): Promise<void> {
    await this.node.start();
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.abandonTerm(null);
    await this.node.stop();
  }

  submit(command: Command): Promise<Outcome> {
    return new Promise((resolve) => this.submitWithCallback(command, resolve));
  }

  submitWithCallback(command: Command, done: (outcome: Outcome) => void): void {
    if (this.term?.isLeading === true) this.term.submit(command, done);
    else done({ kind: "not-leader", leader: this.otherLeader() });
  }

  status(): MasterStatus {
    const raft = this.node.status();
    return {
      self: this.options.self,
      role: raft.role,
      term: raft.term,
      leader: raft.leader,
      ready: this.term?.isLeading === true,
      commitIndex: raft.commit,
      appliedIndex: raft.applied,
      lastIndex: raft.last,
      events: this.replica.state().eventCount,
      groupId: raft.groupId,
      impediment: raft.impediment,
      archive: raft.archive,
      members: this.membership.view(),
    };
  }

  state(): ClusterState {
    return this.replica.state();
  }

  counts(): ClusterCounts {
    return this.replica.counts;
  }

  async measure(): Promise<MasterMeasures> {
    const { queued, inFlight } = this.term?.load() ?? { queued: 0, inFlight: 0 };
    return { member: await this.measuredMember(), queued, inFlight, cycles: this.cycleTimes.measured() };
  }

  private measuredMember(): Promise<MemberMeasures | null> {
    return new Promise((resolve) => {
      const timer = this.options.clock.after(MEASURE_MS_MAX, () => resolve(null));
      const settle = (measures: MemberMeasures | null): void => {
        timer.cancel();
        resolve(measures);
      };
      this.node.measure().then(settle, () => settle(null));
    });
  }

  watch(before: (event: Event) => void): () => void {
    return this.replica.watch(before);
  }

  now(): Millis {
    return this.replica.now();
  }

  async confirmRead(): Promise<boolean> {
    const mine = this.term;
    if (mine?.isLeading !== true) return false;
    const committed = mine.settled();
    const confirmed = this.node.confirmRead().then(
      () => true,
      () => false,
    );
    return (await committed) && (await confirmed) && this.term === mine;
  }

  committedFrom(from: LogIndex): ReturnType<Master["committedFrom"]> {
    return this.node.readCommitted(from);
  }

  async history(from: LogIndex): Promise<readonly HistoryEntry[]> {
    const { entries } = await this.node.readCommitted(from);
    return entries.flatMap(({ index, term, payload }) => {
      const entry = isOwn({ payload }) ? null : decodeEntry(payload);
      return entry?.ok === true ? [{ index, term, ...entry.value }] : [];
    });
  }

  members(): readonly MemberView[] {
    return this.membership.view();
  }

  async changeMembers(change: MembershipChange): Promise<MembersOutcome> {
    const outcome = await this.membership.change(change);
    if (outcome.kind === "done") this.adviseToJoin();
    return outcome;
  }

  transferLeadership(to: MemberId | null): Promise<TransferOutcome> {
    return this.membership.transfer(to);
  }

  attach(sink: EffectSink): void {
    this.sink = sink;
  }

  private replicaTuning({ status }: Opened): ReplicaTuning {
    const { newHash, tuning } = this.options;
    const chunkUnitsMax = tuning?.snapshotChunkUnits;
    return {
      intervalEntries: snapshotInterval(this.options),
      opened: asIndex(status.last),
      ...(chunkUnitsMax === undefined ? {} : { chunkUnitsMax }),
      ...(newHash === undefined ? {} : { newHash }),
    };
  }

  private decider(): Decider {
    return {
      applyCommitted: (entries) => this.applyCommitted(entries),
      onCommitted: (index) => this.onCommitted(index),
      restore: (index, chunks) => this.restore(index, chunks),
      onRoleChange: (status) => this.onRoleChange(status),
      onFatal: (reason, cause) => this.fatal(reason, cause),
    };
  }

  private fatal(reason: string, cause: FatalCause): void {
    if (this.stopped) return;
    this.stopped = true;
    this.abandonTerm(null);
    this.options.tracer.error("fatal", { reason });
    this.options.onFatal(reason, cause);
  }

  private applyCommitted(entries: readonly Entry[]): void {
    const committed = entries.at(-1)?.index;
    if (this.rebuilding || committed === undefined) return;
    for (const entry of entries) this.applyOne(entry);
    this.onCommitted(committed);
  }

  private onCommitted(committed: LogIndex): void {
    if (this.rebuilding) return;
    this.term?.onCommitted(committed);
    this.checkpoints.onCommitted(committed);
  }

  /** Skips entries that the pipeline has already applied. */
  private applyOne(entry: Entry): void {
    if (entry.index <= this.replica.index()) return;
    this.replica.applyEntry(entry.index, entry.payload);
    if (this.replica.isCheckpointDue()) this.checkpoints.due(true);
  }

  private createCheckpoints(savedIndex: LogIndex): Checkpoints {
    const { replica } = this;
    return new Checkpoints(
      {
        replica,
        clock: this.options.clock,
        save: (index, chunks) => this.node.saveSnapshot(index, chunks),
        onDigest: (index, digest) => this.term?.submitOwn({ kind: "record-digest", index, digest }),
        onFailure: (error) => this.fatal(`the snapshot could not be written: ${String(error)}`, "disk"),
      },
      savedIndex,
    );
  }

  private async restore(index: LogIndex, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.replica.reset(index, await stateFrom(chunks, this.options.clock));
    this.checkpoints.restored(index);
  }

  /** Warns at most once. */
  private adviseToJoin(): void {
    const { joining, tracer } = this.options;
    if (this.advised || joining === true || !this.membership.hasOutgrownFounders()) return;
    this.advised = true;
    tracer.warn("start this master with --join from now on", {
      reason:
        "the masters in its flags are no longer a majority of the cluster: if it lost its data while the others were unreachable, it would bootstrap a second cluster",
    });
  }

  private onRoleChange(status: RoleStatus): void {
    this.role = status;
    this.adviseToJoin();
    if (status.role === "leader") {
      if (status.ready) this.beginTerm();
    } else if (this.term !== null) this.endLeading();
    else this.tellLeader(status.leader);
  }

  private tellLeader(leader: MemberId | null): void {
    if (this.stopped || this.toldLeader === leader) return;
    this.toldLeader = leader;
    this.sink?.onNotLeading(leader);
  }

  /** Call once the whole log is applied. */
  private beginTerm(): void {
    if (this.term !== null || this.rebuilding || this.stopped) return;
    const { term } = this.role;
    this.term = new LeaderTerm({
      master: this.options,
      term,
      replica: this.replica,
      constraintCache: this.constraintCache,
      cycleTimes: this.cycleTimes,
      accepts: () => this.node.acceptsProposals(),
      readableByAll: () => this.node.status().commonFormat,
      propose: (payload) => this.node.propose(payload),
      onProposed: () => {
        if (this.replica.isCheckpointDue()) this.checkpoints.due(false);
      },
      deliver: (effect) => this.deliver(effect),
      onLeading: () => this.beginToLead(term),
      onFailure: (error) => this.fatal(String(error), "bug"),
    });
    this.term.begin();
  }

  private deliver(effect: Effect): void {
    const isToKnown = effect.to === "framework" && this.replica.state().frameworks.has(effect.frameworkId);
    if (isToKnown) this.replica.counts.commands.told(effect.frameworkId, effect.event);
    this.sink?.deliver(effect);
  }

  private beginToLead(term: Term): void {
    this.toldLeader = undefined;
    this.options.tracer.info("leading", { term, index: this.replica.index() });
    this.sink?.onLeading(term);
  }

  private endLeading(): void {
    const leader = this.role.leader;
    this.options.tracer.info("not leading", { term: this.role.term, leader });
    this.abandonTerm(leader);
    this.tellLeader(leader);
    if (this.replica.isAheadOf(this.node.committed())) void this.rebuild();
  }

  private abandonTerm(leader: MemberId | null): void {
    const left = this.term;
    this.term = null;
    left?.abandon(leader);
  }

  /** Discards a state that is ahead of the commit index and rebuilds it from the snapshot and the committed log. */
  private async rebuild(): Promise<void> {
    if (this.rebuilding) return;
    this.rebuilding = true;
    this.checkpoints.dropPending();
    try {
      while (this.rebuilding && !this.stopped) await this.replay();
    } catch (error) {
      this.fatal(`the state could not be rebuilt: ${String(error)}`, causeOf(error));
      return;
    }
    if (this.role.role === "leader" && this.role.ready) this.beginTerm();
  }

  private replay(): Promise<void> {
    return replay({
      replica: this.replica,
      node: this.node,
      clock: this.options.clock,
      restore: (index, chunks) => this.restore(index, chunks),
      apply: (entry) => this.applyOne(entry),
      caughtUp: () => {
        this.rebuilding = false;
      },
      isStopped: () => this.stopped,
    });
  }

  private otherLeader(): MemberId | null {
    return this.role.leader === this.options.self ? null : this.role.leader;
  }
}

function causeOf(error: unknown): FatalCause {
  return error instanceof InvariantError ? "bug" : "disk";
}
