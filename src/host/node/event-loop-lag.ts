// Measures event-loop lag with a periodic timer, and detects jumps of the wall clock.
import { DurationHistogram, type HistogramSnapshot } from "../../kernel/histogram.ts";
import { watchIdleness } from "./thread-load.ts";

/** The sampling interval. Milliseconds. */
const SAMPLE_MS = 100;
/** The interval while the thread is idle, where sampling would be most of its work. Milliseconds. */
const IDLE_SAMPLE_MS = 1_000;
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
  const wasIdle = watchIdleness();
  const sampleAfter = (delayMs: number) => setTimeout(sample, delayMs, delayMs).unref();
  const sample = (delayMs: number): void => {
    const { wall, monotonic } = now();
    const elapsed = monotonic - previous.monotonic;
    lags.add(Math.max(0, elapsed - delayMs));
    if (Math.abs(wall - previous.wall - elapsed) >= JUMP_MS_MIN) jumps += 1;
    previous = { wall, monotonic };
    timer = sampleAfter(wasIdle() ? IDLE_SAMPLE_MS : SAMPLE_MS);
  };
  let timer = sampleAfter(SAMPLE_MS);
  return { lag: () => lags.snapshot(), clockJumps: () => jumps, stop: () => clearTimeout(timer) };
}

function now(): { readonly wall: number; readonly monotonic: number } {
  return { wall: Date.now(), monotonic: performance.now() };
}
