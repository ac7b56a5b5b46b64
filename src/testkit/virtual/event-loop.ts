// The event queue of a simulation, in virtual time. Events run one at a time, and all ready promises settle between two
// events, so a run depends only on the seed.
import { heapPop, heapPush } from "../../kernel/heap.ts";

/** Microseconds of virtual time. */
export type Micros = number;

/** One incarnation of a process or machine. When it ends, its pending events are dropped. */
export interface Incarnation {
  readonly name: string;
  alive: boolean;
  /** Its events are deferred until this time, as after SIGSTOP. */
  pausedUntil?: Micros;
}

export interface ScheduledEvent {
  at: Micros;
  order: number;
  readonly life: Incarnation;
  action: (() => void) | null;
}

export interface LoopWatcher {
  /** Called before each event's action. */
  before(event: ScheduledEvent): void;
  /** Called after the action and the promises that it settled. */
  after(life: Incarnation): void;
  /** Called on an exception in the action or an unhandled rejection. */
  failed(error: unknown, life: Incarnation): void;
  /** Checked before each event. Virtual time is frozen while it returns true, for example during real I/O. */
  isFrozen?(): boolean;
}

/** Captured before the globals are patched. */
const { setImmediate, setTimeout } = globalThis;
/** In real time. */
const FROZEN_POLL_MS = 1;
/** Immediates queued per batch. Node settles promises between two immediates without a full event-loop tick. */
const IMMEDIATES_PER_BATCH = 256;

export class EventLoop {
  /** The loop that last ran an event in this thread. Uncaught errors are attributed to it. */
  static #newest: EventLoop | null = null;
  now: Micros = 0;
  /** Virtual time 0 on an accurate wall clock. Default: 2026-01-01T00:00:00Z. */
  epochMs = 1_767_225_600_000;
  events = 0;
  readonly #heap: ScheduledEvent[] = [];
  #order = 0;
  #stopped = false;
  #current: Incarnation | null = null;

  /** @param delay a negative delay counts as 0 */
  schedule(delay: Micros, life: Incarnation, action: () => void): ScheduledEvent {
    const event = { at: this.now + Math.max(0, Math.round(delay)), order: this.#order++, life, action };
    heapPush(this.#heap, event, isBefore);
    return event;
  }

  cancel(event: ScheduledEvent): void {
    event.action = null;
  }

  /** Attributes the current event to `life`, for example when a frame reaches its receiver. */
  attribute(life: Incarnation): void {
    if (this.#current !== null) this.#current = life;
  }

  /**
   * Advances the time without running events. Those that are due within `near` keep their delay, so that heartbeats still
   * precede their timeouts. The others keep their time, or run next if it has passed.
   */
  skip(duration: Micros, near: Micros): void {
    const pending = this.#heap.splice(0).filter(({ action, life }) => action !== null && life.alive);
    for (const event of pending.sort((a, b) => (isBefore(a, b) ? -1 : 1))) {
      event.at = event.at <= this.now + near ? event.at + duration : Math.max(event.at, this.now + duration);
      event.order = this.#order++;
      heapPush(this.#heap, event, isBefore);
    }
    this.now += duration;
  }

  /** Ends `run` after the current event. */
  stop(): void {
    this.#stopped = true;
  }

  /** Runs events until the given time or until stopped. Resolves when the last event's promises have settled. */
  run(until: Micros, watcher: LoopWatcher): Promise<void> {
    this.#stopped = false;
    const onUncaught = (error: unknown): void => {
      if (EventLoop.#newest === this) watcher.failed(error, this.#current ?? UNATTRIBUTED);
    };
    process.on("unhandledRejection", onUncaught).on("uncaughtException", onUncaught);
    return new Promise<void>((resolve) => {
      let isFrozen = false;
      const step = (): void => {
        this.#settle(watcher);
        isFrozen ||= watcher.isFrozen?.() === true;
        if (!isFrozen) this.#step(until, watcher);
      };
      const runBatch = (): void => {
        isFrozen &&= !this.#stopped && watcher.isFrozen?.() === true;
        if (isFrozen) return void setTimeout(runBatch, FROZEN_POLL_MS);
        for (let i = 0; i < IMMEDIATES_PER_BATCH; i++) setImmediate(step);
        setImmediate(() => (this.#isDone(until) ? resolve() : runBatch()));
      };
      runBatch();
    }).finally(() => {
      this.#settle(watcher);
      process.off("unhandledRejection", onUncaught).off("uncaughtException", onUncaught);
      if (!this.#stopped) this.now = Math.max(this.now, until);
    });
  }

  #step(until: Micros, watcher: LoopWatcher): void {
    const event = this.#next(until);
    if (event === null) return;
    EventLoop.#newest = this;
    const { action } = event;
    this.now = event.at;
    this.events += 1;
    this.#current = event.life;
    watcher.before(event);
    try {
      action?.();
    } catch (error) {
      watcher.failed(error, this.#current ?? event.life);
    }
  }

  /** Notifies the watcher about the previous event, whose promises have settled by now. */
  #settle(watcher: LoopWatcher): void {
    const last = this.#current;
    this.#current = null;
    if (last !== null) watcher.after(last);
  }

  #next(until: Micros): ScheduledEvent | null {
    for (;;) {
      const first = this.#heap[0];
      if (this.#stopped || first === undefined || first.at > until) return null;
      heapPop(this.#heap, isBefore);
      if (first.action === null || !first.life.alive) continue;
      const { pausedUntil = 0 } = first.life;
      if (pausedUntil <= first.at) return first;
      first.at = pausedUntil;
      first.order = this.#order++;
      heapPush(this.#heap, first, isBefore);
    }
  }

  #isDone(until: Micros): boolean {
    const first = this.#heap[0];
    return this.#stopped || first === undefined || first.at > until;
  }
}

const UNATTRIBUTED: Incarnation = { name: "nobody", alive: true };

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}
