// The event streams of frameworks. A subscription waits under its stream id until the effect of its commit binds it to
// the framework. A broken stream is reported to the cluster; a stream that the cluster itself ends is not.
import { messageTypes } from "../../contract/message-types.ts";
import type { SchedulerEvent } from "../../contract/types.ts";
import type { FrameworkId, StreamId } from "../../kernel/ids.ts";
import type { Timer } from "../../kernel/ports.ts";
import type { FrameworkEvent } from "../../state/effects.ts";
import { masterInfo } from "../advertised.ts";
import type { ApiContext } from "../context.ts";
import type { EventStream, RecordSource } from "../http/event-stream.ts";
import { CONTENT_TYPES, encodeAsRecord, type Format } from "../http/formats.ts";
import { FRAMEWORK_STREAMS_MAX, HEARTBEAT_INTERVAL_MS } from "../limits.ts";
import { errorEvent, HEARTBEAT, schedulerEvent, subscribedEvent } from "./events.ts";
import { updateRecord } from "./update-record.ts";

export interface Subscription {
  readonly streamId: StreamId;
  readonly stream: EventStream;
  readonly format: Format;
  /** Whether the framework has RESERVATION_REFINEMENT. */
  readonly refined: boolean;
}

interface Bound extends Subscription {
  readonly frameworkId: FrameworkId;
  heartbeat: Timer | null;
}

export class FrameworkSessions {
  private readonly context: ApiContext;
  private readonly waiting = new Map<StreamId, Subscription>();
  private readonly byStream = new Map<StreamId, Bound>();
  private readonly byFramework = new Map<FrameworkId, Bound>();

  constructor(context: ApiContext) {
    this.context = context;
  }

  get isFull(): boolean {
    return this.waiting.size + this.byStream.size >= FRAMEWORK_STREAMS_MAX;
  }

  /** Call before submitting the command, because the effect may arrive before the outcome. */
  expect(subscription: Subscription): void {
    this.waiting.set(subscription.streamId, subscription);
  }

  /** Discards a pending subscription that was rejected or whose client disconnected. */
  forget(streamId: StreamId): void {
    this.waiting.delete(streamId);
  }

  /** Rejects a subscription with a stream that contains one ERROR event. */
  refuse(subscription: Subscription, message: string): void {
    this.forget(subscription.streamId);
    this.open(subscription, errorEvent(message));
    subscription.stream.end();
  }

  deliver(frameworkId: FrameworkId, event: FrameworkEvent): void {
    if (event.kind === "subscribed") {
      this.bind(frameworkId, event.streamId);
      return;
    }
    const bound = this.byFramework.get(frameworkId);
    if (bound === undefined || bound.stream.isClosed) return;
    if (isRepetition(event) && bound.stream.isBehind) return;
    const record = recordAsIs(event, bound.format) ?? recordOf(schedulerEvent(event, bound.refined), bound);
    if (isReconciliation(event)) bound.stream.answer(record);
    else bound.stream.send(record);
  }

  /** Ends a stream on the cluster's behalf, after an ERROR event if there is a message. */
  endStream(streamId: StreamId, error: string | null): void {
    const bound = this.byStream.get(streamId);
    if (bound === undefined) return;
    if (error !== null) this.sendTo(bound, errorEvent(error));
    this.unbind(bound);
    bound.stream.end();
  }

  /** Called when a subscription's stream has closed, from either side. */
  closed(streamId: StreamId, reason: string): void {
    this.forget(streamId);
    const bound = this.byStream.get(streamId);
    if (bound === undefined) return;
    this.unbind(bound);
    this.context.tracer.info("framework stream closed", { frameworkId: bound.frameworkId, streamId, reason });
    this.reportGone(bound.frameworkId, streamId);
  }

  /**
   * Ends all bound streams without reporting them. Pending subscriptions get their response from their command's
   * outcome.
   */
  endAll(): void {
    for (const bound of [...this.byStream.values()]) {
      this.unbind(bound);
      bound.stream.end();
    }
  }

  /** Disconnects the pending subscriptions at shutdown. */
  dropWaiting(): void {
    for (const { stream } of [...this.waiting.values()]) stream.drop("shutting down");
    this.waiting.clear();
  }

  private bind(frameworkId: FrameworkId, streamId: StreamId): void {
    const subscription = this.waiting.get(streamId);
    this.waiting.delete(streamId);
    if (subscription === undefined || subscription.stream.isClosed) {
      this.reportGone(frameworkId, streamId);
      return;
    }
    const bound: Bound = { ...subscription, frameworkId, heartbeat: null };
    this.byStream.set(streamId, bound);
    this.byFramework.set(frameworkId, bound);
    this.open(subscription, subscribedEvent(frameworkId, masterInfo(this.context.advertised())));
    this.beat(bound);
  }

  private open({ stream, streamId, format }: Subscription, first: SchedulerEvent): void {
    const headers = ["Mesos-Stream-Id", streamId, "Content-Type", CONTENT_TYPES[format]];
    stream.open(headers, this.context.date(), [encodeAsRecord(messageTypes.SchedulerEvent, format, first)]);
  }

  private sendTo(bound: Bound, event: SchedulerEvent): void {
    if (!bound.stream.isClosed) bound.stream.send(recordOf(event, bound));
  }

  /** Sends a HEARTBEAT now and schedules the next. */
  private beat(bound: Bound): void {
    if (this.byStream.get(bound.streamId) !== bound) return;
    this.sendTo(bound, HEARTBEAT);
    bound.heartbeat = this.context.clock.after(HEARTBEAT_INTERVAL_MS, () => this.beat(bound));
  }

  private unbind(bound: Bound): void {
    bound.heartbeat?.cancel();
    this.byStream.delete(bound.streamId);
    if (this.byFramework.get(bound.frameworkId) === bound) this.byFramework.delete(bound.frameworkId);
  }

  private reportGone(frameworkId: FrameworkId, streamId: StreamId): void {
    void this.context.master.submit({ kind: "disconnect-framework", frameworkId, streamId });
  }
}

function recordOf(event: SchedulerEvent, { format }: Bound): Uint8Array {
  return encodeAsRecord(messageTypes.SchedulerEvent, format, event);
}

/** Whether the event responds to RECONCILE, which can produce one update per task. */
function isReconciliation(event: FrameworkEvent): boolean {
  return event.kind === "update" && event.reconciled === true;
}

/**
 * Whether the event is a retried update. A lagging client may not have read the original yet, and retries would only
 * increase its lag.
 */
function isRepetition(event: FrameworkEvent): boolean {
  return event.kind === "update" && event.repeated === true;
}

/** Returns a record for an update whose bytes can be forwarded unchanged, or null for any other event. */
function recordAsIs(event: FrameworkEvent, format: Format): RecordSource | null {
  if (event.kind !== "update" || event.before !== undefined || format !== "protobuf") return null;
  return updateRecord(event.status);
}
