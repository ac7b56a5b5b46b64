// Buffers operator events for subscribers. Each event is encoded once per format, and all subscribers without view
// restrictions share one buffer.
import { type Viewer, visibleTo } from "../../access/visible.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MasterEvent } from "../../contract/types.ts";
import type { OperatorEvent } from "../../state/effects.ts";
import type { ClusterState } from "../../state/model.ts";
import { chunksOf } from "../http/event-stream.ts";
import { encodeAsRecord, type Format } from "../http/formats.ts";
import { isSeen, masterEvent } from "./events.ts";

/** Subscribers that receive identical bytes. */
interface Circle<Listener> {
  readonly format: Format;
  readonly viewer: Viewer | null;
  readonly listeners: Set<Listener>;
  readonly records: Uint8Array[];
}

export interface Gathered<Listener> {
  readonly listeners: readonly Listener[];
  /** Records encoded as HTTP chunks. */
  readonly chunks: Uint8Array;
}

export class Audience<Listener> {
  readonly #circles = new Map<Format | Viewer, Circle<Listener>>();
  readonly #circleOf = new Map<Listener, Circle<Listener>>();

  get isEmpty(): boolean {
    return this.#circles.size === 0;
  }

  /** @param viewer the subscriber's own filter, or null if it may view everything */
  join(listener: Listener, format: Format, viewer: Viewer | null): void {
    const circle = this.#circles.get(viewer ?? format) ?? {
      format,
      viewer,
      listeners: new Set(),
      records: [],
    };
    circle.listeners.add(listener);
    this.#circles.set(viewer ?? format, circle);
    this.#circleOf.set(listener, circle);
  }

  leave(listener: Listener): void {
    const circle = this.#circleOf.get(listener);
    this.#circleOf.delete(listener);
    circle?.listeners.delete(listener);
    if (circle?.listeners.size === 0) this.#circles.delete(circle.viewer ?? circle.format);
  }

  tell(event: OperatorEvent, state: ClusterState): void {
    const message = masterEvent(event, state);
    if (message === null) return;
    for (const { format, viewer, records } of this.#circles.values()) {
      if (viewer !== null && !isSeen(viewer, message)) continue;
      const seen = viewer === null ? message : (visibleTo(viewer, message) as MasterEvent);
      records.push(encodeAsRecord(messageTypes.MasterEvent, format, seen));
    }
  }

  /** Returns and clears the events published since the last call. */
  take(): readonly Gathered<Listener>[] {
    return [...this.#circles.values()]
      .filter(({ records }) => records.length > 0)
      .map(({ listeners, records }) => ({ listeners: [...listeners], chunks: chunksOf(records.splice(0)) }));
  }
}
