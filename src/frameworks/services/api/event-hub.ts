// Broadcasts server-sent events on `/v2/events`. A subscriber that falls too far behind is disconnected, which bounds
// memory and never delays others. All streams end when this process loses leadership.
import type { ServerResponse } from "node:http";
import type { OutsideClock, OutsideTimer } from "../../sdk/outside.ts";
import type { Leadership, MarathonEvent, Services } from "../parts.ts";
import { EVENTS_LOOK_MS, EVENTS_SILENCE_MS_MAX, EVENTS_UNSENT_BYTES_MAX } from "./limits.ts";
import { timeText } from "./time-text.ts";

interface Reader {
  readonly response: ServerResponse;
  readonly clientIp: string;
  /** Event types to send. Empty means all. */
  readonly types: ReadonlySet<string>;
}

const SIGN_OF_LIFE = "\r\n";

export class EventHub {
  readonly #leadership: Leadership;
  readonly #clock: OutsideClock;
  readonly #readers: Set<Reader> = new Set();
  #source: { readonly services: Services; readonly end: () => void } | null = null;
  #timer: OutsideTimer | null = null;
  #shownLifeAt = 0;

  constructor(leadership: Leadership, clock: OutsideClock) {
    this.#leadership = leadership;
    this.#clock = clock;
  }

  get readers(): number {
    return this.#readers.size;
  }

  /** @param response its headers must already be sent */
  attach(services: Services, response: ServerResponse, clientIp: string, types: readonly string[]): void {
    if (this.#source?.services !== services) {
      this.endAll();
      this.#source = { services, end: services.listen((event) => this.publish(event)) };
    }
    const reader: Reader = { response, clientIp, types: new Set(types) };
    this.#readers.add(reader);
    response.on("close", () => this.#detach(reader));
    this.#tell("event_stream_attached", reader);
    this.#timer ??= this.#clock.after(EVENTS_LOOK_MS, () => this.#look());
  }

  publish(event: MarathonEvent): void {
    let text: string | undefined;
    for (const reader of this.#readers) {
      if (reader.types.size > 0 && !reader.types.has(event.eventType)) continue;
      text ??= `event: ${event.eventType}\r\ndata: ${JSON.stringify(event)}\r\n\r\n`;
      write(reader, text);
    }
  }

  endAll(): void {
    const readers = [...this.#readers];
    this.#readers.clear();
    for (const { response } of readers) response.end();
    this.#source?.end();
    this.#source = null;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #detach(reader: Reader): void {
    if (!this.#readers.delete(reader)) return;
    if (this.#readers.size === 0) this.endAll();
    else this.#tell("event_stream_detached", reader);
  }

  #tell(eventType: string, { clientIp }: Reader): void {
    this.publish({ remoteAddress: clientIp, eventType, timestamp: timeText(this.#clock.wallMs()) });
  }

  #look(): void {
    this.#timer = null;
    if (this.#leadership.now().services !== this.#source?.services) {
      this.endAll();
      return;
    }
    const now = this.#clock.monotonicMs();
    if (now - this.#shownLifeAt >= EVENTS_SILENCE_MS_MAX) {
      this.#shownLifeAt = now;
      for (const reader of this.#readers) write(reader, SIGN_OF_LIFE);
    }
    this.#timer = this.#clock.after(EVENTS_LOOK_MS, () => this.#look());
  }
}

function write({ response }: Reader, text: string): void {
  response.write(text);
  if (response.writableLength > EVENTS_UNSENT_BYTES_MAX) response.destroy();
}
