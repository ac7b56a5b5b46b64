// The operator event streams. Their events come from the leader's effects, or already encoded from the read replica. A
// subscriber gets the state first. Events are buffered until that state is confirmed, so none is missed, but an event
// may repeat what the state already shows.
import type { Viewer } from "../../access/response-filter.ts";
import type { Chunks } from "../../contract/codec/composer.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { MasterEvent } from "../../contract/types.ts";
import type { Timer } from "../../kernel/ports.ts";
import type { OperatorEvent } from "../../state/effects.ts";
import type { ApiContext } from "../context.ts";
import type { EventStream } from "../http/event-stream.ts";
import { CONTENT_TYPES, encodeAsRecord, type Format } from "../http/formats.ts";
import { HEARTBEAT_INTERVAL_MS, STALE_HEARTBEATS_MAX } from "../limits.ts";
import type { Feed } from "../types.ts";
import { EventFanout } from "./event-fanout.ts";

export interface Subscriber {
  readonly stream: EventStream;
  readonly format: Format;
  /** HTTP chunks buffered until the first record is sent; null afterwards. */
  buffered: Uint8Array[] | null;
  bufferedBytes: number;
  heartbeat: Timer | null;
  /** Aborts the feed from the read replica. */
  readonly feedAbort: AbortController;
  /** Whether the stream continues across leader changes. */
  survivesFailover: boolean;
  /** Whether the stream is still up to date and authorized. Checked at every heartbeat. */
  isValid(): Promise<boolean>;
}

export class OperatorStreams {
  private readonly context: ApiContext;
  /** Oldest first. */
  private readonly subscribers = new Set<Subscriber>();
  /** The subscribers that get their events from the leader's effects. */
  private readonly fanout = new EventFanout<Subscriber>();
  private isFlushScheduled = false;

  constructor(context: ApiContext) {
    this.context = context;
  }

  get count(): number {
    return this.subscribers.size;
  }

  /**
   * Adds a subscriber, and disconnects the oldest if the limit is reached.
   * @returns the feed through which the read replica sends the events
   */
  add(subscriber: Subscriber): Feed {
    if (this.subscribers.size >= this.context.limits.operatorStreamsMax) {
      const [oldest] = this.subscribers;
      if (oldest !== undefined) this.end(oldest);
    }
    this.subscribers.add(subscriber);
    return {
      survivesFailover: subscriber.survivesFailover,
      signal: subscriber.feedAbort.signal,
      send: (chunks) => this.send(subscriber, chunks),
      end: () => this.end(subscriber),
    };
  }

  /**
   * Switches a subscriber from the read replica to the leader's effects.
   * @param viewer null if the subscriber may view everything
   */
  useLeaderEffects(subscriber: Subscriber, viewer: Viewer | null): void {
    if (!this.subscribers.has(subscriber)) return;
    subscriber.feedAbort.abort();
    Object.assign(subscriber, {
      buffered: [],
      bufferedBytes: 0,
      survivesFailover: false,
      isValid: async () => true,
    });
    this.flush();
    this.fanout.add(subscriber, subscriber.format, viewer);
  }

  /**
   * Starts the stream once the state is confirmed: sends the state, a HEARTBEAT and the buffered events.
   * @param first the SUBSCRIBED record
   */
  start(subscriber: Subscriber, first: Chunks, headers: readonly string[]): void {
    const { buffered, stream, format } = subscriber;
    if (!this.subscribers.has(subscriber)) stream.drop("closed before the first record");
    if (buffered === null || stream.isClosed) return;
    subscriber.buffered = null;
    stream.open([...headers, "Content-Type", CONTENT_TYPES[format]], this.context.date(), first);
    this.sendHeartbeat(subscriber, 0);
    for (const chunks of buffered) stream.sendChunks(chunks);
  }

  onClosed(subscriber: Subscriber, reason: string): void {
    this.context.logger.info("operator stream closed", { reason });
    this.remove(subscriber);
  }

  remove(subscriber: Subscriber): void {
    subscriber.heartbeat?.cancel();
    subscriber.feedAbort.abort();
    this.fanout.remove(subscriber);
    this.subscribers.delete(subscriber);
  }

  deliver(event: OperatorEvent): void {
    if (this.fanout.isEmpty) return;
    this.fanout.publish(event, this.context.master.state());
    if (this.isFlushScheduled) return;
    this.isFlushScheduled = true;
    process.nextTick(() => this.flush());
  }

  /** Ends the streams that depend on this master's leadership, so that their clients find the new leader. */
  endLeaderStreams(): void {
    for (const subscriber of [...this.subscribers]) if (!subscriber.survivesFailover) this.end(subscriber);
  }

  endAll(): void {
    for (const subscriber of [...this.subscribers]) this.end(subscriber);
  }

  private flush(): void {
    this.isFlushScheduled = false;
    for (const { listeners, chunks } of this.fanout.take())
      for (const subscriber of listeners) this.send(subscriber, chunks);
  }

  private send(subscriber: Subscriber, chunks: Uint8Array): void {
    const { buffered, stream } = subscriber;
    if (buffered === null) {
      stream.sendChunks(chunks);
      return;
    }
    buffered.push(chunks);
    subscriber.bufferedBytes += chunks.length;
    if (subscriber.bufferedBytes > this.context.limits.streamUnsentBytesMax) {
      stream.drop("too many events before the state was confirmed");
    }
  }

  /**
   * Sends a HEARTBEAT now and schedules the next.
   * @param stale the number of consecutive failed validity checks
   */
  private sendHeartbeat(subscriber: Subscriber, stale: number): void {
    if (!this.subscribers.has(subscriber)) return;
    const heartbeat: MasterEvent = { type: "HEARTBEAT" };
    subscriber.stream.send(encodeAsRecord(messageTypes.MasterEvent, subscriber.format, heartbeat));
    subscriber.heartbeat = this.context.clock.after(HEARTBEAT_INTERVAL_MS, async () => {
      if (await subscriber.isValid().catch(() => false)) this.sendHeartbeat(subscriber, 0);
      else if (stale < STALE_HEARTBEATS_MAX) this.sendHeartbeat(subscriber, stale + 1);
      else this.end(subscriber);
    });
  }

  /** If the stream has not started yet, the SUBSCRIBE handler sends the response. */
  private end(subscriber: Subscriber): void {
    this.flush();
    this.remove(subscriber);
    if (subscriber.buffered === null) subscriber.stream.end();
  }
}
