// GET /tepui/v1/history/live: server-sent events that tell the web UI what has changed. They carry no data, so the UI
// refetches what it shows. Heartbeats let it detect a stale connection. All clients get the same events from one shared
// buffer.
import type { ServerResponse } from "node:http";
import type { Timer } from "../../../kernel/ports.ts";
import type { BaseContext } from "../../base-context.ts";
import type { Backlog } from "../../http/backlog.ts";
import { EventStream, encodeChunks } from "../../http/event-stream.ts";
import { type Reply, text } from "../../http/reply.ts";
import type { HistoryService } from "../../types.ts";

/** The number of clients per master. A further client gets a 503. */
const CLIENTS_MAX = 1_000;
/** The heartbeat interval while nothing changes. A page warns after a few missed heartbeats. */
const HEARTBEAT_MS = 1_000;
/**
 * A client that falls this far behind is probably a suspended tab. It is disconnected and reconnects when it resumes.
 */
const UNSENT_BYTES_MAX = 64 * 1024;
const HEADERS = ["Content-Type", "text/event-stream", "Cache-Control", "no-store", "X-Accel-Buffering", "no"];

export class LiveUpdates {
  readonly #history: HistoryService;
  readonly #context: BaseContext;
  readonly #backlog: Backlog;
  readonly #clients = new Set<EventStream>();
  #unfollow: () => void = () => undefined;
  #heartbeat: Timer | null = null;

  constructor(history: HistoryService, context: BaseContext, backlog: Backlog) {
    this.#history = history;
    this.#context = context;
    this.#backlog = backlog;
  }

  /** Returns null if the stream has started. It stays open until the client disconnects. */
  add(response: ServerResponse): Reply | null {
    if (this.#clients.size >= CLIENTS_MAX)
      return text(503, `This master already serves ${CLIENTS_MAX} web UI clients; use another master`);
    const client: EventStream = new EventStream({
      response,
      backlog: this.#backlog,
      description: "web UI live updates",
      unsentBytesMax: UNSENT_BYTES_MAX,
      onClosed: () => this.#remove(client),
    });
    this.#clients.add(client);
    if (this.#clients.size === 1) this.#start();
    client.open(HEADERS, this.#context.date(), [this.#record({})]);
    return null;
  }

  #start(): void {
    this.#unfollow = this.#history.follow(
      (changes) => this.#broadcast(changes),
      // Clients reconnect and refetch what has changed in the meantime.
      () => {
        for (const client of [...this.#clients]) client.end();
      },
    );
    this.#scheduleHeartbeat();
  }

  #remove(client: EventStream): void {
    this.#clients.delete(client);
    if (this.#clients.size > 0) return;
    this.#unfollow();
    this.#heartbeat?.cancel();
  }

  #broadcast(changes: object): void {
    const chunks = encodeChunks([this.#record(changes)]);
    for (const client of [...this.#clients]) client.sendChunks(chunks);
    this.#heartbeat?.cancel();
    if (this.#clients.size > 0) this.#scheduleHeartbeat();
  }

  #scheduleHeartbeat(): void {
    this.#heartbeat = this.#context.clock.after(HEARTBEAT_MS, () => this.#broadcast({}));
  }

  #record(changes: object): Buffer {
    return Buffer.from(
      `data: ${JSON.stringify({ ...changes, leader: this.#context.master.status().leader })}\n\n`,
    );
  }
}
