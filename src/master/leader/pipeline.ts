// The leader's command pipeline. It decides each command, applies its events immediately, batches the events of one
// tick into an entry and proposes it. Effects and outcomes are released in submission order when the entry commits. If
// leadership is lost, inflight entries are abandoned and the master rebuilds its state. When an entry is proposed, the
// state reflects exactly that entry, so a checkpoint can be taken there.

import { asWallMillis, type LogIndex, type Millis, type WallMillis } from "../../kernel/ids.ts";
import { pushAll } from "../../kernel/lists.ts";
import type { Clock } from "../../kernel/ports.ts";
import { maxPackedBytes } from "../../state/codec/packed-size.ts";
import { type Entry, encodeEntry, maxEventBytes } from "../../state/codec.ts";
import type { Command, Context } from "../../state/commands.ts";
import type { Decision } from "../../state/decide.ts";
import type { Effect } from "../../state/effects.ts";
import { effectsOf } from "../../state/effects-of.ts";
import type { Event } from "../../state/events.ts";
import { FORMAT_VERSION } from "../../state/format.ts";
import type { ClusterState } from "../../state/model.ts";
import {
  DECIDING_MS_MAX,
  ENTRIES_IN_FLIGHT_MAX,
  EVENTS_IN_FLIGHT_MAX,
  EVENTS_PER_ENTRY_MAX,
  LOG_RETRY_MS,
  QUEUED_COMMANDS_MAX,
} from "../limits.ts";
import type { Replica } from "../replica.ts";
import type { Outcome } from "../types.ts";
import { createQueue, type Queue } from "./queue.ts";

export interface PipelineOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  /** The largest payload that `propose` accepts. */
  readonly entryBytesMax: number;
  /** Commands wait once this many bytes are uncommitted. `propose` must still accept one more entry at the limit. */
  readonly bytesInFlightMax: number;
  context(now: Millis, wall: WallMillis): Context;
  decide(state: ClusterState, command: Command, context: Context): Decision;
  /** False while `propose` would reject an entry, as during a leadership transfer. Commands wait meanwhile. */
  acceptsProposals(): boolean;
  /** Appends an entry. A null result stops the pipeline, with the state ahead of the log. */
  propose(payload: Uint8Array): LogIndex | null;
  /** Called after each event is applied, which may be long before its entry is proposed. */
  onApplied?(event: Event): void;
  /** Called after a command's events are applied. A command that it submits joins the same entry, if that has room. */
  onDecided?(events: readonly Event[]): void;
  /** Called after each proposal, while the state reflects exactly that entry. */
  onProposed(index: LogIndex, events: readonly Event[]): void;
  deliver(effect: Effect): void;
  /** An assertion failed or `propose` returned null. The pipeline has stopped and the state must not be used. */
  onFailure(error: unknown): void;
}

interface Submission {
  readonly command: Command;
  readonly done: (outcome: Outcome) => void;
}

/** The result of one command. */
interface CommandResult {
  readonly events: readonly Event[];
  readonly effects: readonly Effect[];
  readonly outcome: Outcome;
  readonly done: (outcome: Outcome) => void;
}

interface Batch {
  readonly now: Millis;
  readonly wall: WallMillis;
  readonly decided: readonly CommandResult[];
}

interface EntryInFlight {
  readonly index: LogIndex;
  readonly bytes: number;
  readonly events: number;
  readonly results: CommandResult[];
  readonly settled: ((committed: boolean) => void)[];
}

export class Pipeline {
  private readonly options: PipelineOptions;
  private readonly queue: Queue<Submission> = createQueue();
  private readonly entries: Queue<EntryInFlight> = createQueue();
  private bytesInFlight = 0;
  private eventsInFlight = 0;
  private flushScheduled = false;
  private stopped = false;

  constructor(options: PipelineOptions) {
    this.options = options;
  }

  submit(command: Command, done: (outcome: Outcome) => void): void {
    if (this.stopped) done({ kind: "unknown" });
    else if (this.queue.size() >= QUEUED_COMMANDS_MAX) done({ kind: "overloaded" });
    else {
      this.queue.push({ command, done });
      this.scheduleFlush();
    }
  }

  /** Commands that wait to be decided, and entries that are not committed yet. */
  load(): { readonly queued: number; readonly inFlight: number } {
    return { queued: this.queue.size(), inFlight: this.entries.size() };
  }

  /** Calls back with true once everything decided so far is committed, or with false if leadership is lost first. */
  whenSettled(done: (committed: boolean) => void): void {
    const last = this.entries.last();
    if (this.stopped) done(false);
    else if (last === undefined) done(true);
    else last.settled.push(done);
  }

  /** Everything up to this index is committed. */
  onCommitted(index: LogIndex): void {
    for (
      let head = this.entries.first();
      head !== undefined && head.index <= index;
      head = this.entries.first()
    ) {
      this.entries.shift();
      this.bytesInFlight -= head.bytes;
      this.eventsInFlight -= head.events;
      for (const decided of head.results) this.release(decided);
      for (const settled of head.settled) settled(true);
    }
    if (this.queue.size() > 0) this.scheduleFlush();
  }

  /** Fails all pending commands after leadership is lost. The next leader may still commit the inflight entries. */
  abandon(outcome: Outcome): void {
    this.stopped = true;
    while (this.entries.size() > 0) {
      const entry = this.entries.shift();
      for (const { done } of entry.results) done({ kind: "unknown" });
      for (const settled of entry.settled) settled(false);
    }
    while (this.queue.size() > 0) this.queue.shift().done(outcome);
  }

  private scheduleFlush(delayMs = 0): void {
    if (this.flushScheduled || this.stopped) return;
    this.flushScheduled = true;
    const dueAt = this.options.clock.monotonicMs() + delayMs;
    this.options.clock.after(delayMs, () => this.flush(dueAt));
  }

  /**
   * Decides for as long as other work has made the queue wait, and proposes at least one entry. I/O is thus served however long
   * the queue is, and a busy leader's background work cannot take most of its time.
   */
  private flush(dueAt: number): void {
    this.flushScheduled = false;
    if (!this.mayDecide()) return;
    if (!this.options.acceptsProposals()) {
      this.scheduleFlush(LOG_RETRY_MS);
      return;
    }
    const { clock } = this.options;
    const endAt = clock.monotonicMs() + Math.min(clock.monotonicMs() - dueAt, DECIDING_MS_MAX);
    try {
      do this.propose(this.decideBatch());
      while (clock.monotonicMs() < endAt && this.mayDecide() && this.options.acceptsProposals());
    } catch (error) {
      this.fail(error);
    }
    if (this.mayDecide()) this.scheduleFlush();
  }

  private mayDecide(): boolean {
    return (
      !this.stopped &&
      this.queue.size() > 0 &&
      this.entries.size() < ENTRIES_IN_FLIGHT_MAX &&
      this.eventsInFlight < EVENTS_IN_FLIGHT_MAX &&
      this.bytesInFlight < this.options.bytesInFlightMax
    );
  }

  /**
   * The batch ends before a command whose events do not fit, and that command is decided again for the next entry. It
   * also ends after a partially executed command, whose continuation goes first in the next entry.
   */
  private decideBatch(): Batch {
    const { replica, clock, entryBytesMax } = this.options;
    const now = replica.now();
    const wall = asWallMillis(clock.wallMs());
    const context = this.options.context(now, wall);
    const decided: CommandResult[] = [];
    let events = 0;
    let bytes = maxPackedBytes({ time: now, wall, events: [] });
    for (
      let next = this.queue.first();
      next !== undefined && events < EVENTS_PER_ENTRY_MAX;
      next = this.queue.first()
    ) {
      const decision = this.options.decide(replica.state(), next.command, context);
      const needed = decision.kind === "accepted" ? maxEventBytes(decision.events) : 0;
      if (decided.length > 0 && bytes + needed > entryBytesMax) break;
      this.queue.shift();
      const continuation = decision.kind === "accepted" ? decision.next : undefined;
      if (continuation === undefined) replica.counts.commands.recordDecision(next.command, decision);
      const done = continuation === undefined ? next.done : partCallback(next.done);
      const result = this.applyDecision({ ...next, done }, decision, bytes + needed, context);
      events += result.events.length;
      bytes += needed;
      decided.push(result);
      this.options.onDecided?.(result.events);
      if (continuation === undefined) continue;
      if (result.outcome.kind === "done")
        this.queue.unshift({ command: continuation, done: continuationCallback(next.done) });
      break;
    }
    return { now, wall, decided };
  }

  private applyDecision(
    { done }: Submission,
    decision: Decision,
    bytesAtMost: number,
    { now, wall }: Context,
  ): CommandResult {
    if (decision.kind === "rejected") return { events: [], effects: [], outcome: decision, done };
    if (
      bytesAtMost > this.options.entryBytesMax &&
      this.isTooLarge({ time: now, wall, events: decision.events })
    ) {
      return { events: [], effects: [], outcome: { kind: "overloaded" }, done };
    }
    const { replica } = this.options;
    const effects: Effect[] = [];
    replica.applyUncommitted(decision.events, now, wall, (event) => {
      for (const effect of effectsOf(event, replica.state())) effects.push(effect);
      this.options.onApplied?.(event);
    });
    for (const effect of decision.effects) effects.push(effect);
    return { events: decision.events, effects, outcome: { kind: "done", reply: decision.reply }, done };
  }

  private isTooLarge(entry: Entry): boolean {
    return encodeEntry(entry, FORMAT_VERSION).length > this.options.entryBytesMax;
  }

  private propose({ now, wall, decided }: Batch): void {
    const events: Event[] = [];
    for (const result of decided) pushAll(events, result.events);
    if (events.length === 0) {
      this.releaseWithLast(decided);
      return;
    }
    const payload = encodeEntry({ time: now, wall, events }, this.options.replica.state().format);
    const index = this.options.propose(payload);
    if (index === null) {
      for (const { done } of decided) done({ kind: "unknown" });
      this.fail(new Error("the log rejected an entry although this member is the leader"));
      return;
    }
    this.options.replica.markEntry(index, payload.length);
    this.entries.push({
      index,
      bytes: payload.length,
      events: events.length,
      results: [...decided],
      settled: [],
    });
    this.bytesInFlight += payload.length;
    this.eventsInFlight += events.length;
    this.options.onProposed(index, events);
  }

  /**
   * A command without events may still depend on uncommitted state, so its outcome waits for the last inflight entry.
   */
  private releaseWithLast(decided: readonly CommandResult[]): void {
    const last = this.entries.last();
    if (last === undefined) for (const result of decided) this.release(result);
    else for (const result of decided) last.results.push(result);
  }

  private release({ effects, outcome, done }: CommandResult): void {
    for (const effect of effects) this.options.deliver(effect);
    done(outcome);
  }

  private fail(error: unknown): void {
    this.stopped = true;
    this.options.onFailure(error);
  }
}

/** The callback for a non-final part of a command. Success and loss of leadership are reported by the continuation. */
function partCallback(done: Submission["done"]): Submission["done"] {
  return (outcome) => {
    if (outcome.kind === "overloaded") done(outcome);
  };
}

/** The callback for a continuation. Part of the command is already in the log, so "not-leader" becomes "unknown". */
function continuationCallback(done: Submission["done"]): Submission["done"] {
  return (outcome) => done(outcome.kind === "not-leader" ? { kind: "unknown" } : outcome);
}
