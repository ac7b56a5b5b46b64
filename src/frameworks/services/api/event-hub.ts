// Broadcasts server-sent events on `/v2/events`. A subscriber that falls too far behind is disconnected, which bounds
// memory and never delays others. All streams end when this process loses leadership.

import type { ServerResponse } from "node:http";
import { hidePasswordsInJson } from "../../../kernel/volumes/passwords.ts";
import type { PlatformClock, PlatformTimer } from "../../sdk/index.ts";
import { EVENTS_HEARTBEAT_MS, EVENTS_TICK_MS, EVENTS_UNSENT_BYTES_MAX } from "../../shared/api/limits.ts";
import type { Leadership, MarathonEvent, Services } from "../interfaces.ts";
import { toTimestamp } from "./render/timestamp.ts";

/** Returns the event as one subscriber may see it, or null. */
export type EventFilter = (event: MarathonEvent) => MarathonEvent | null;

interface Subscriber {
  readonly filter: EventFilter | undefined;
  readonly response: ServerResponse;
  readonly clientIp: string;
  /** Event types to send. Empty means all. */
  readonly types: ReadonlySet<string>;
}

const HEARTBEAT = "\r\n";

export class EventHub {
  readonly #leadership: Leadership;
  readonly #clock: PlatformClock;
  readonly #subscribers: Set<Subscriber> = new Set();
  #source: { readonly services: Services; readonly unsubscribe: () => void } | null = null;
  #timer: PlatformTimer | null = null;
  #lastHeartbeatAt = 0;

  constructor(leadership: Leadership, clock: PlatformClock) {
    this.#leadership = leadership;
    this.#clock = clock;
  }

  get subscriberCount(): number {
    return this.#subscribers.size;
  }

  /** @param response its headers must already be sent */
  attach(
    services: Services,
    response: ServerResponse,
    clientIp: string,
    types: readonly string[],
    filter?: EventFilter,
  ): void {
    if (this.#source?.services !== services) {
      this.endAll();
      this.#source = { services, unsubscribe: services.listen((event) => this.publish(event)) };
    }
    const subscriber: Subscriber = { response, clientIp, types: new Set(types), filter };
    this.#subscribers.add(subscriber);
    response.on("close", () => this.#detach(subscriber));
    this.#publishStreamEvent("event_stream_attached", subscriber);
    this.#timer ??= this.#clock.after(EVENTS_TICK_MS, () => this.#tick());
  }

  publish(event: MarathonEvent): void {
    let text: string | undefined;
    for (const subscriber of this.#subscribers) {
      if (subscriber.types.size > 0 && !subscriber.types.has(event.eventType)) continue;
      const visible = subscriber.filter === undefined ? event : subscriber.filter(event);
      if (visible === null) continue;
      text ??= encode(event);
      write(subscriber, visible === event ? text : encode(visible));
    }
  }

  endAll(): void {
    const subscribers = [...this.#subscribers];
    this.#subscribers.clear();
    for (const { response } of subscribers) response.end();
    this.#source?.unsubscribe();
    this.#source = null;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #detach(subscriber: Subscriber): void {
    if (!this.#subscribers.delete(subscriber)) return;
    if (this.#subscribers.size === 0) this.endAll();
    else this.#publishStreamEvent("event_stream_detached", subscriber);
  }

  #publishStreamEvent(eventType: string, { clientIp }: Subscriber): void {
    this.publish({ remoteAddress: clientIp, eventType, timestamp: toTimestamp(this.#clock.wallMs()) });
  }

  #tick(): void {
    this.#timer = null;
    if (this.#leadership.now().services !== this.#source?.services) {
      this.endAll();
      return;
    }
    const now = this.#clock.monotonicMs();
    if (now - this.#lastHeartbeatAt >= EVENTS_HEARTBEAT_MS) {
      this.#lastHeartbeatAt = now;
      for (const subscriber of this.#subscribers) write(subscriber, HEARTBEAT);
    }
    this.#timer = this.#clock.after(EVENTS_TICK_MS, () => this.#tick());
  }
}

function encode(event: MarathonEvent): string {
  return `event: ${event.eventType}\r\ndata: ${hidePasswordsInJson(JSON.stringify(event))}\r\n\r\n`;
}

function write({ response }: Subscriber, text: string): void {
  response.write(text);
  if (response.writableLength > EVENTS_UNSENT_BYTES_MAX) response.destroy();
}
