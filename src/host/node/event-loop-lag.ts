// Measures event-loop lag with a periodic timer, and detects jumps of the wall clock.
import { DurationHistogram, type HistogramSnapshot } from "../../kernel/histogram.ts";

/** The sampling interval. Milliseconds. */
const SAMPLE_MS = 100;
/** The smallest drift between two samples that counts as a jump. Milliseconds. */
const JUMP_MS_MIN = 1_000;

export interface LagMonitor {
  /** A histogram of this thread's event-loop lag. */
  lag(): HistogramSnapshot;
  /** How often the wall clock jumped by a second or more. */
  clockJumps(): number;
  stop(): void;
}

/** The timer does not keep the process alive. */
export function startLagMonitor(): LagMonitor {
  const lags = new DurationHistogram();
  let jumps = 0;
  let previous = now();
  const timer = setInterval(() => {
    const { wall, monotonic } = now();
    const elapsed = monotonic - previous.monotonic;
    lags.add(Math.max(0, elapsed - SAMPLE_MS));
    if (Math.abs(wall - previous.wall - elapsed) >= JUMP_MS_MIN) jumps += 1;
    previous = { wall, monotonic };
  }, SAMPLE_MS);
  timer.unref();
  return { lag: () => lags.snapshot(), clockJumps: () => jumps, stop: () => clearInterval(timer) };
}

function now(): { readonly wall: number; readonly monotonic: number } {
  return { wall: Date.now(), monotonic: performance.now() };
}
