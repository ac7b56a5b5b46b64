// One term of leadership: the command pipeline, deadlines, allocation cycles and policy. It starts once the whole log
// is applied and is discarded when the master steps down. Longer-lived state is in master.ts.

import type { ConstraintCache } from "../../allocator/index.ts";
import { SlicedCycles } from "../../allocator/index.ts";
import {
  asId,
  type ClusterId,
  type LogIndex,
  type MemberId,
  type Millis,
  type Term,
  type WallMillis,
} from "../../kernel/ids.ts";
import { randomUuid } from "../../kernel/random.ts";
import { decideLeadOfAnyFormat } from "../../migrations/state/first-lead.ts";
import { ENTRY_BYTES_MAX, UNCOMMITTED_BYTES_MAX } from "../../raft/index.ts";
import type { Command, Context } from "../../state/commands.ts";
import { dueAgents } from "../../state/decide/agents/removal-rate.ts";
import { hasExpired } from "../../state/decide/deadlines.ts";
import { accepted } from "../../state/decide/decision.ts";
import { type Decision, decide } from "../../state/decide.ts";
import type { Effect } from "../../state/effects.ts";
import type { Event } from "../../state/events.ts";
import { FORMAT_VERSION } from "../../state/format.ts";
import { wouldRecordSkip } from "../../state/health/skips.ts";
import type { ClusterState } from "../../state/model.ts";
import { isCollectionDue } from "../../state/network/collection.ts";
import { type Policy, policyChanges } from "../../state/policy.ts";
import { SizingSchedule } from "../../state/pools/sizing/schedule.ts";
import { ELECTION_AGENT_WAIT_MS } from "../../state/scheduling/limits.ts";
import { hasDisconnectedAgents, hasPreemptionWork } from "../../state/scheduling/pass.ts";
import { QueueIndex } from "../../state/scheduling/queue-index/queue-index.ts";
import { OfferSamples } from "../../state/scheduling/samples.ts";
import { DEADLINE_CHECK_MS, IDLE_PASS_MS } from "../limits.ts";
import type { MemberView } from "../members.ts";
import type { CycleTimes } from "../metrics/cycle-times.ts";
import type { DeciderOptions } from "../options.ts";
import type { Replica } from "../replica.ts";
import { TimerGroup } from "../timers.ts";
import type { Outcome } from "../types.ts";
import type { AgentLossGuard } from "./agent-loss.ts";
import { AllocationSchedule } from "./allocation-schedule.ts";
import { allocationGapMs, countOffers, passPauseMs } from "./allocation-triggers.ts";
import { DiskOutageGate } from "./disk-outage.ts";
import { type FollowUp, followUpOf, isNeeded } from "./follow-ups.ts";
import { OwnDelay } from "./own-delay.ts";
import { Pipeline } from "./pipeline.ts";

export interface LeaderTermOptions {
  readonly master: DeciderOptions;
  readonly term: Term;
  readonly replica: Replica;
  readonly constraintCache: ConstraintCache;
  readonly cycleTimes: CycleTimes;
  readonly agentLoss: AgentLossGuard;
  /** False while Raft does not accept proposals. */
  acceptsProposals(): boolean;
  members(): readonly MemberView[];
  /** The newest format version that every member reports it can read. */
  commonFormat(): number;
  isNewCluster(): boolean;
  /** @returns the entry's index, or null if the proposal is rejected */
  propose(payload: Uint8Array): LogIndex | null;
  /** Called after events were applied and proposed. */
  onProposed(): void;
  deliver(effect: Effect): void;
  /** Called once the `LeaderElected` event is committed and commands are accepted. */
  onLeading(): void;
  onFailure(error: unknown): void;
}

export class LeaderTerm {
  private readonly options: LeaderTermOptions;
  private readonly outageGate = new DiskOutageGate(() => this.options.members());
  private readonly pipeline: Pipeline;
  private readonly timers: TimerGroup;
  private readonly ownDelay: OwnDelay;
  private readonly allocation: AllocationSchedule;
  private readonly cycles: SlicedCycles = new SlicedCycles();
  private readonly queue: QueueIndex = new QueueIndex();
  private readonly sizing: SizingSchedule = new SizingSchedule();
  private readonly samples: OfferSamples = new OfferSamples(() => this.queue.searches.review?.agents);
  /** The steps that may not be taken early again before the next tick. */
  private readonly followUps = new Set<FollowUp>();
  /** When the next preemption pass may start, on the monotonic clock. */
  private preemptAt = 0;
  private eventsAtPass = 0;
  private leadingSince = 0;
  /** Each term starts with a collection, because leaders may change more often than its interval. */
  private collectedAt = Number.NEGATIVE_INFINITY;
  private phase: "starting" | "leading" | "abandoned" = "starting";
  /** The last policy submitted, or null to submit it again. */
  private policy: Policy | null = null;
  /** Timed-out agents that wait for the removal rate limit. */
  delayedRemovals = 0;

  constructor(options: LeaderTermOptions) {
    this.options = options;
    const { clock } = options.master;
    this.timers = new TimerGroup(clock);
    this.ownDelay = new OwnDelay(clock);
    this.allocation = new AllocationSchedule(
      clock,
      () => this.state().policy.allocationIntervalMs,
      () => this.allocate(),
    );
    this.pipeline = this.createPipeline();
  }

  /** Commits the `LeaderElected` event, then starts accepting commands. */
  start(): void {
    this.options.agentLoss.startTerm(this.state(), this.options.replica.now());
    this.pipeline.submit(this.leadCommand(), (outcome) => {
      if (outcome.kind === "done" && this.phase === "starting") this.startLeading();
    });
  }

  get isLeading(): boolean {
    return this.phase === "leading";
  }

  submit(command: Command, done: (outcome: Outcome) => void): void {
    this.sizing.observe(command, this.options.replica.now());
    this.pipeline.submit(command, this.ownDelay.timed(done));
  }

  /** Submits an internal command. */
  submitInternal(command: Command): void {
    this.pipeline.submit(command, ({ kind }) => {
      if (kind === "overloaded")
        this.options.master.logger.warn("internal command dropped: the master is overloaded", {
          command: command.kind,
        });
    });
  }

  /** Resolves to true if all events applied so far commit in this term. */
  settled(): Promise<boolean> {
    return new Promise((resolve) => this.pipeline.whenSettled(resolve));
  }

  load(): ReturnType<Pipeline["load"]> {
    return this.pipeline.load();
  }

  onCommitted(index: LogIndex): void {
    this.pipeline.onCommitted(index);
  }

  /** Ends the term and fails all pending commands. */
  abandon(leader: MemberId | null): void {
    this.phase = "abandoned";
    this.allocation.stop();
    this.options.cycleTimes.abandon();
    this.timers.cancelAll();
    this.pipeline.abandon({ kind: "not-leader", leader });
  }

  private createPipeline(): Pipeline {
    const { master, replica, acceptsProposals, propose, deliver, onFailure } = this.options;
    return new Pipeline({
      replica,
      clock: master.clock,
      entryBytesMax: ENTRY_BYTES_MAX,
      bytesInFlightMax: (master.tuning?.raft?.uncommittedBytesMax ?? UNCOMMITTED_BYTES_MAX) / 2,
      context: (now, wall) => this.context(now, wall),
      decide: (state, command, context) => this.decide(state, command, context),
      acceptsProposals,
      propose,
      onApplied: (event) => this.queue.onEvent(this.state(), event),
      onDecided: (events) => this.followUp(events),
      onProposed: (_index, events) => this.onProposed(events),
      deliver,
      onFailure,
    });
  }

  private state(): ClusterState {
    return this.options.replica.state();
  }

  private leadCommand(): Command {
    const { master, term, replica } = this.options;
    const lead = { kind: "lead", memberId: master.self, term, hasKeptTime: replica.hasKeptTime() } as const;
    this.policy = master.policy?.() ?? null;
    if (this.policy === null) return lead;
    this.logPolicyChanges(this.policy);
    return { ...lead, policy: this.policy };
  }

  /**
   * Warns if the previous leader had a different policy: masters with different flags would change it at every
   * failover.
   */
  private logPolicyChanges(policy: Policy): void {
    const { self, logger } = this.options.master;
    const { leader, policy: before } = this.state();
    const settings = Object.keys(policyChanges(before, policy));
    if (leader === null || settings.length === 0) return;
    if (leader.memberId === self) logger.info("policy changes", { settings });
    else logger.warn("policy differs from the last leader's", { settings, leader: leader.memberId });
  }

  private syncPolicy(): void {
    const policy = this.options.master.policy?.() ?? null;
    if (policy === null || policy === this.policy) return;
    this.pipeline.submit({ kind: "set-policy", policy }, ({ kind }) => {
      if (kind === "overloaded") this.policy = null;
    });
    this.policy = policy;
  }

  /** Gives a new cluster the newest format once every member reads it. */
  private raiseFormat(): void {
    if (this.state().format >= FORMAT_VERSION || !this.options.isNewCluster()) return;
    if (this.options.commonFormat() >= FORMAT_VERSION)
      this.submitInternal({ kind: "raise-format", format: FORMAT_VERSION });
  }

  private startLeading(): void {
    this.phase = "leading";
    this.leadingSince = this.options.master.clock.monotonicMs();
    this.options.onLeading();
    this.raiseFormat();
    this.recordDigest();
    this.timers.every(DEADLINE_CHECK_MS, () => {
      this.queue.searches.setGrace(this.ownDelay.tick());
      this.syncPolicy();
      this.raiseFormat();
      this.expire();
      this.collectAddresses();
      this.preempt();
      this.sizePools();
    });
    this.timers.every(this.state().policy.allocationIntervalMs, () => this.requestCycle());
    if (this.options.master.tuning?.onPassSkipped === undefined)
      this.timers.every(IDLE_PASS_MS, () => this.queue.reset());
  }

  private sizePools(): void {
    const state = this.state();
    const now = this.options.replica.now();
    if (this.sizing.take(state, now))
      this.submitInternal({ kind: "size-pools", silentPools: this.sizing.silentPools(state, now) });
  }

  /** Records the digest of a checkpoint that finished while there was no leader, so that it is still compared. */
  private recordDigest(): void {
    const own = this.options.replica.unrecordedDigest();
    if (own !== null) this.submitInternal({ kind: "record-digest", ...own });
  }

  private onProposed(events: readonly Event[]): void {
    this.options.onProposed();
    // The new format may record more settings.
    if (events.some(({ kind }) => kind === "FormatRaised")) this.policy = null;
    const gapMs = allocationGapMs(events);
    if (gapMs !== null) this.requestCycle(gapMs);
  }

  private requestCycle(gapMs?: number): void {
    const { cycleTimes, master } = this.options;
    cycleTimes.recordRequest(master.clock.monotonicMs());
    this.allocation.request(gapMs);
  }

  private allocate(): void {
    if (!this.cycles.isInProgress && this.queue.offerableAgents(this.state())?.length === 0) {
      this.options.cycleTimes.abandon();
      this.allocation.onSliceDone({ tookMs: 0, offers: 0, isInProgress: false });
      return;
    }
    this.pipeline.submit({ kind: "allocate" }, ({ kind }) => {
      if (kind === "overloaded") this.allocation.onSliceRejected();
    });
  }

  private decide(state: ClusterState, command: Command, context: Context): Decision {
    if (command.kind === "lead") return decideLeadOfAnyFormat(state, command, context);
    if (command.kind !== "allocate" && command.kind !== "preempt")
      return this.outageGate.filter(state, command, decide(state, command, context));
    const { clock } = this.options.master;
    const started = clock.monotonicMs();
    // Passes pile up behind a long queue of commands, and would then run without their pauses.
    if (command.kind === "preempt" && started < this.preemptAt) return accepted([]);
    if (command.kind === "allocate" && !this.cycles.isInProgress)
      this.cycles.restrictTo(this.queue.offerableAgents(state));
    const decision = decide(state, command, context);
    const ended = clock.monotonicMs();
    if (command.kind === "preempt") {
      this.preemptAt = ended + passPauseMs(ended - started, decision, state.eventCount - this.eventsAtPass);
      this.eventsAtPass = state.eventCount;
      return decision;
    }
    const { isInProgress } = this.cycles;
    this.options.cycleTimes.recordSlice(started, ended, isInProgress);
    this.allocation.onSliceDone({ tookMs: ended - started, offers: countOffers(decision), isInProgress });
    return decision;
  }

  private context(now: Millis, wall: WallMillis): Context {
    const { constraintCache, master, agentLoss } = this.options;
    const { random } = master;
    return {
      now,
      wall,
      settings: agentLoss.settingsAt(now),
      constraintCache,
      cycles: this.cycles,
      searches: this.queue.searches,
      samples: this.samples,
      get newClusterId() {
        return asId<ClusterId>(randomUuid(random));
      },
    };
  }

  private expire(): void {
    const { agentLoss, replica } = this.options;
    const state = this.state();
    const now = replica.now();
    agentLoss.observe(state, now);
    const { agentRemovalLimit: limit, heldAgents } = agentLoss.settingsAt(now);
    this.recordDelayedRemovals(dueAgents(state, now, limit, heldAgents).delayed);
    if (hasExpired(state, now, limit, heldAgents)) this.submitInternal({ kind: "expire" });
  }

  private collectAddresses(): void {
    const now = this.options.replica.now();
    if (!isCollectionDue(this.state(), now - this.collectedAt)) return;
    this.collectedAt = now;
    this.submitInternal({ kind: "collect-virtual-addresses" });
  }

  private preempt(): void {
    this.followUps.clear();
    const state = this.state();
    if (!hasPreemptionWork(state)) return;
    if (state.preemption.active.size > 0) this.submitInternal({ kind: "advance-preemptions" });
    this.requestPass();
  }

  private followUp(events: readonly Event[]): void {
    for (const event of events) {
      const step = followUpOf(event);
      if (step === null || this.followUps.has(step)) continue;
      this.followUps.add(step);
      if (!isNeeded(this.state(), step)) continue;
      if (step === "pass") this.requestPass();
      else this.submitInternal({ kind: "advance-preemptions" });
    }
  }

  private requestPass(): void {
    const now = this.options.master.clock.monotonicMs();
    const isNewLeader = now - this.leadingSince < ELECTION_AGENT_WAIT_MS;
    if (now < this.preemptAt || (isNewLeader && hasDisconnectedAgents(this.state()))) return;
    if (!this.isPassDue()) return;
    // No early pass follows that of a tick, so passes are no more frequent than ticks on average.
    this.followUps.add("pass");
    this.submitInternal({ kind: "preempt" });
  }

  private isPassDue(): boolean {
    const { replica, master } = this.options;
    const now = replica.now();
    const wall = master.clock.wallMs();
    const isDue = this.queue.nextPassAt(this.state(), now, wall) <= now;
    if (!isDue) master.tuning?.onPassSkipped?.(this.queue, this.state(), now, wall);
    return isDue;
  }

  private recordDelayedRemovals(agents: number): void {
    const { logger, settings, clock } = this.options.master;
    const skip = { kind: "record-skip", reason: "removal-delayed" } as const;
    if (agents > 0 && wouldRecordSkip(this.state(), skip, clock.wallMs())) this.submitInternal(skip);
    if (agents > 0 && this.delayedRemovals === 0)
      logger.warn("limiting the rate at which agents are marked unreachable; the masters may be cut off", {
        agents,
        intervalMs: settings.agentRemovalLimit?.intervalMs ?? 0,
      });
    if (agents === 0 && this.delayedRemovals > 0)
      logger.info("no more agents wait for the removal rate limit");
    this.delayedRemovals = agents;
  }
}
