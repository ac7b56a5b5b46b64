// Buffers operator events for subscribers. Each event is encoded once per format, and all subscribers without view
// restrictions share one buffer.
import { filterResponse, type Viewer } from "../../access/response-filter.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MasterEvent } from "../../contract/types.ts";
import type { OperatorEvent } from "../../state/effects.ts";
import type { ClusterState } from "../../state/model.ts";
import { encodeChunks } from "../http/event-stream.ts";
import { encodeAsRecord, type Format } from "../http/formats.ts";
import { isEventVisible, masterEvent } from "./events.ts";

/** Subscribers that receive identical bytes. */
interface SubscriberGroup<Listener> {
  readonly format: Format;
  readonly viewer: Viewer | null;
  readonly listeners: Set<Listener>;
  readonly records: Uint8Array[];
}

export interface EventBatch<Listener> {
  readonly listeners: readonly Listener[];
  /** Records encoded as HTTP chunks. */
  readonly chunks: Uint8Array;
}

export class EventFanout<Listener> {
  readonly #groups = new Map<Format | Viewer, SubscriberGroup<Listener>>();
  readonly #groupOf = new Map<Listener, SubscriberGroup<Listener>>();

  get isEmpty(): boolean {
    return this.#groups.size === 0;
  }

  /** @param viewer the subscriber's own filter, or null if it may view everything */
  add(listener: Listener, format: Format, viewer: Viewer | null): void {
    const group = this.#groups.get(viewer ?? format) ?? {
      format,
      viewer,
      listeners: new Set(),
      records: [],
    };
    group.listeners.add(listener);
    this.#groups.set(viewer ?? format, group);
    this.#groupOf.set(listener, group);
  }

  remove(listener: Listener): void {
    const group = this.#groupOf.get(listener);
    this.#groupOf.delete(listener);
    group?.listeners.delete(listener);
    if (group?.listeners.size === 0) this.#groups.delete(group.viewer ?? group.format);
  }

  publish(event: OperatorEvent, state: ClusterState): void {
    const message = masterEvent(event, state);
    if (message === null) return;
    for (const { format, viewer, records } of this.#groups.values()) {
      if (viewer !== null && !isEventVisible(viewer, message)) continue;
      const filtered = viewer === null ? message : (filterResponse(viewer, message) as MasterEvent);
      records.push(encodeAsRecord(messageTypes.MasterEvent, format, filtered));
    }
  }

  /** Returns and clears the events published since the last call. */
  take(): readonly EventBatch<Listener>[] {
    return [...this.#groups.values()]
      .filter(({ records }) => records.length > 0)
      .map(({ listeners, records }) => ({
        listeners: [...listeners],
        chunks: encodeChunks(records.splice(0)),
      }));
  }
}
