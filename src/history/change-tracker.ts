// Tracks which parts of the cluster state have changed, so that the web UI refetches only the affected views.
import { EVENT_READERS } from "../state/event-kinds/readers.ts";
import type { Event } from "../state/events.ts";
import type { LogFollower } from "./follower.ts";
import { writesKubernetesObjects } from "./kubernetes-objects.ts";
import { toMarks } from "./timeline/to-marks.ts";

type StatePart = NonNullable<(typeof EVENT_READERS)[Event["kind"]]["view"]> | "marks";

/** The changes that were committed since the previous notification. */
export interface ChangeNotification {
  readonly index: number;
  /** The time of the latest entry, in milliseconds since the epoch. */
  readonly time: number;
  readonly touched: readonly StatePart[];
}

/** The rate limit for each part: a burst of this many notifications, then one per interval. */
const BURST_MAX = 3;
const INTERVAL_MS = 1_000;

export class ChangeTracker {
  readonly #follower: LogFollower;
  readonly #touched = new Set<StatePart>();
  /** A leaky bucket per part: its notifications, minus one for each elapsed interval. */
  readonly #notificationCounts = new Map<StatePart, number>();
  #interval = 0;

  constructor(follower: LogFollower) {
    this.#follower = follower;
    follower.watch((event) => {
      if (writesKubernetesObjects(event)) return;
      const part = EVENT_READERS[event.kind].view;
      if (part !== null) this.#touched.add(part);
      const isMark = !this.#touched.has("marks") && toMarks(event, NO_POSITION, follower.state).length > 0;
      if (isMark) this.#touched.add("marks");
    });
  }

  /**
   * Returns the changes since the previous call. Rate-limited parts are released together, so that clients send the
   * same queries at the same time and can share responses.
   * @param nowMs any monotonic clock
   */
  take(nowMs: number): ChangeNotification {
    this.#leak(Math.floor(nowMs / INTERVAL_MS));
    const touched = [...this.#touched].filter(
      (part) => (this.#notificationCounts.get(part) ?? 0) < BURST_MAX,
    );
    for (const part of touched) {
      this.#touched.delete(part);
      this.#notificationCounts.set(part, (this.#notificationCounts.get(part) ?? 0) + 1);
    }
    return { index: this.#follower.index, time: this.#follower.state.wall, touched };
  }

  #leak(interval: number): void {
    for (const [part, count] of this.#notificationCounts)
      this.#notificationCounts.set(part, Math.max(0, count - (interval - this.#interval)));
    this.#interval = interval;
  }
}

/** A placeholder: only the existence of a mark matters here. */
const NO_POSITION = { index: 0, wall: 0 };
