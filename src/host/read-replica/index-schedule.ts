// Indexes the history in the background, so that a reader finds little of the log left to replay. Indexing costs about as
// much as applying the entries, and two more copies of the state, so it waits for a quiet minute and for free memory.
import { freemem } from "node:os";
import { createDiskGauge } from "../../contract/metrics/disk-pressure.ts";
import type { Clock } from "../../kernel/ports.ts";
import { TimerGroup } from "../../master/timers.ts";

/** A reader replays fewer events in about a second. */
export const UNINDEXED_EVENTS_MAX = 50_000;
const CHECK_MS = 5_000;
/** The master is quiet if it has applied fewer than QUIET_EVENTS_MAX in this time. */
export const QUIET_MS = 60_000;
const QUIET_EVENTS_MAX = 5_000;
/** The least time between two runs, and the longest wait for a quiet minute. */
export const INDEX_INTERVAL_MS = 30 * 60_000;

export interface IndexScheduleOptions {
  readonly clock: Clock;
  eventCount(): number;
  /** Whether the machine has memory and disk space to spare. */
  hasRoom(): boolean;
  index(): void;
  /** Shrinks the cache if its disk is nearly full. Must not reject. */
  trim(): Promise<void>;
}

/** @returns a function that stops the schedule */
export function scheduleIndexing({
  clock,
  eventCount,
  hasRoom,
  index,
  trim,
}: IndexScheduleOptions): () => void {
  const timers = new TimerGroup(clock);
  let indexed = { events: 0, at: Number.NEGATIVE_INFINITY };
  let quiet = { events: eventCount(), since: clock.monotonicMs() };
  let dueSince: number | null = null;
  let isTrimming = false;
  timers.every(CHECK_MS, () => {
    if (isTrimming) return;
    isTrimming = true;
    void trim().then(() => {
      isTrimming = false;
    });
  });
  timers.every(CHECK_MS, () => {
    const [events, now] = [eventCount(), clock.monotonicMs()];
    if (events - quiet.events >= QUIET_EVENTS_MAX) quiet = { events, since: now };
    if (events - indexed.events < UNINDEXED_EVENTS_MAX || now < indexed.at + INDEX_INTERVAL_MS) return;
    dueSince ??= now;
    const hasWaited = now >= quiet.since + QUIET_MS || now >= dueSince + INDEX_INTERVAL_MS;
    if (!hasRoom() || !hasWaited) return;
    [indexed, dueSince] = [{ events, at: now }, null];
    index();
  });
  return () => timers.cancelAll();
}

/** The free memory must be twice what the master uses, within its cgroup's limit too. */
export function createRoomCheck(dataDirectory: string): () => boolean {
  const disk = createDiskGauge(dataDirectory);
  // Node has availableMemory from 20.13 on.
  const freeBytes = process.availableMemory ?? freemem;
  return () => disk()?.pressure === "none" && freeBytes() > 2 * process.memoryUsage.rss();
}
