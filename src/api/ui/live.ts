// GET /tepui/v1/history/live: server-sent events that tell the web UI what has changed. They carry no data, so the UI
// refetches what it shows. Heartbeats let it detect a stale connection. All clients get the same events from one shared
// buffer.
import type { ServerResponse } from "node:http";
import type { Timer } from "../../kernel/ports.ts";
import type { ApiBasics } from "../basics.ts";
import type { Backlog } from "../http/backlog.ts";
import { chunksOf, EventStream } from "../http/event-stream.ts";
import { type Reply, text } from "../http/reply.ts";
import type { PastReader } from "../types.ts";

/** The number of clients per master. A further client gets a 503. */
const PAGES_MAX = 1_000;
/** The heartbeat interval while nothing changes. */
const BEAT_MS = 5_000;
/**
 * A client that falls this far behind is probably a suspended tab. It is disconnected and reconnects when it resumes.
 */
const UNSENT_BYTES_MAX = 64 * 1024;
const HEADERS = ["Content-Type", "text/event-stream", "Cache-Control", "no-store", "X-Accel-Buffering", "no"];

export class OpenPages {
  readonly #history: PastReader;
  readonly #basics: ApiBasics;
  readonly #backlog: Backlog;
  readonly #pages = new Set<EventStream>();
  #endFollowing: () => void = () => undefined;
  #beat: Timer | null = null;

  constructor(history: PastReader, basics: ApiBasics, backlog: Backlog) {
    this.#history = history;
    this.#basics = basics;
    this.#backlog = backlog;
  }

  /** Returns null if the stream has started. It stays open until the client disconnects. */
  add(response: ServerResponse): Reply | null {
    if (this.#pages.size >= PAGES_MAX)
      return text(503, `This master already serves ${PAGES_MAX} web UI clients; use another master`);
    const page: EventStream = new EventStream({
      response,
      backlog: this.#backlog,
      what: "page",
      unsentBytesMax: UNSENT_BYTES_MAX,
      onClosed: () => this.#remove(page),
    });
    this.#pages.add(page);
    if (this.#pages.size === 1) this.#begin();
    page.open(HEADERS, this.#basics.date(), [this.#record({})]);
    return null;
  }

  #begin(): void {
    this.#endFollowing = this.#history.follow(
      (news) => this.#tell(news),
      // Clients reconnect and refetch what has changed in the meantime.
      () => {
        for (const page of [...this.#pages]) page.end();
      },
    );
    this.#beatLater();
  }

  #remove(page: EventStream): void {
    this.#pages.delete(page);
    if (this.#pages.size > 0) return;
    this.#endFollowing();
    this.#beat?.cancel();
  }

  #tell(news: object): void {
    const chunks = chunksOf([this.#record(news)]);
    for (const page of [...this.#pages]) page.sendChunks(chunks);
    this.#beat?.cancel();
    if (this.#pages.size > 0) this.#beatLater();
  }

  #beatLater(): void {
    this.#beat = this.#basics.clock.after(BEAT_MS, () => this.#tell({}));
  }

  #record(news: object): Buffer {
    return Buffer.from(
      `data: ${JSON.stringify({ ...news, leader: this.#basics.master.status().leader })}\n\n`,
    );
  }
}
