// The clock of a simulated process. The machine's oscillator drifts, its wall clock has an offset and can jump, and
// timers fire slightly late.
import { asMillis, type Millis } from "../../kernel/ids.ts";
import type { Clock, Random, Timer } from "../../kernel/ports.ts";
import { below } from "../../kernel/random.ts";
import type { EventLoop, Incarnation, Micros } from "./event-loop.ts";

/** A machine's clock drift and offset. Outlives the processes on the machine. */
export interface Oscillator {
  /** Local seconds per second of virtual time; close to 1. */
  readonly rate: number;
  /** Milliseconds by which the wall clock is ahead of virtual time. */
  wallOffsetMs: number;
}

/** Maximum timer lateness. */
const LATENESS_US_MAX = 300;

/** The machine's wall clock without offset or jumps, in milliseconds since the epoch. */
export function steadyMs({ now, epochMs }: EventLoop, { rate }: Oscillator): number {
  return Math.floor(epochMs + (now / 1_000) * rate);
}

/** For disk operations that take no virtual time. */
export const INSTANT_CLOCK: Clock = {
  wallMs: () => asMillis(0),
  monotonicMs: () => asMillis(0),
  after(_ms, action) {
    queueMicrotask(action);
    return { cancel: () => undefined };
  },
};

export interface SimClockOptions {
  readonly loop: EventLoop;
  readonly life: Incarnation;
  readonly oscillator: Oscillator;
  readonly random: Random;
}

export class SimClock implements Clock {
  /** Keeps the SDK from warning of unreachable masters. */
  readonly isSimulated = true;
  readonly #options: SimClockOptions;
  readonly #startedAt: Micros;

  constructor(options: SimClockOptions) {
    this.#options = options;
    this.#startedAt = options.loop.now;
  }

  wallMs(): Millis {
    const { loop, oscillator } = this.#options;
    return asMillis(
      Math.floor(loop.epochMs + oscillator.wallOffsetMs + (loop.now / 1_000) * oscillator.rate),
    );
  }

  monotonicMs(): Millis {
    const { loop, oscillator } = this.#options;
    return asMillis(((loop.now - this.#startedAt) / 1_000) * oscillator.rate);
  }

  after(delayMs: number, action: () => void): Timer {
    const { loop, life, oscillator, random } = this.#options;
    const lateness = delayMs > 0 ? below(random, LATENESS_US_MAX) : 0;
    const delay = Math.ceil((Math.max(0, delayMs) * 1_000) / oscillator.rate) + lateness;
    const event = loop.schedule(delay, life, action);
    return { cancel: () => loop.cancel(event) };
  }
}
