// Measures event-loop lag with a periodic timer, and detects jumps of the wall clock.
import { Durations, type Measured } from "../kernel/durations.ts";

/** The sampling interval. Milliseconds. */
const BEAT_MS = 100;
/** The smallest drift between two samples that counts as a jump. Milliseconds. */
const JUMP_MS_MIN = 1_000;

export interface Pulse {
  /** A histogram of this thread's event-loop lag. */
  lag(): Measured;
  /** How often the wall clock jumped by a second or more. */
  clockJumps(): number;
  stop(): void;
}

/** The timer does not keep the process alive. */
export function startPulse(): Pulse {
  const late = new Durations();
  let jumps = 0;
  let before = now();
  const timer = setInterval(() => {
    const { wall, monotonic } = now();
    const passed = monotonic - before.monotonic;
    late.add(Math.max(0, passed - BEAT_MS));
    if (Math.abs(wall - before.wall - passed) >= JUMP_MS_MIN) jumps += 1;
    before = { wall, monotonic };
  }, BEAT_MS);
  timer.unref();
  return { lag: () => late.measured(), clockJumps: () => jumps, stop: () => clearInterval(timer) };
}

function now(): { readonly wall: number; readonly monotonic: number } {
  return { wall: Date.now(), monotonic: performance.now() };
}
