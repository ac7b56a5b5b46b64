// Downloads for the web UI. A browser saves a link's target without buffering it, but sends no token with that request.
// The page therefore starts the download with its token, and the browser collects the agent's response under a secret,
// single-use id.
import { randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { legacyJson, type Reply, text } from "../http/reply.ts";
import { DOWNLOAD_START_TIMEOUT_MS, DOWNLOADS_WAITING_PER_PRINCIPAL_MAX } from "./limits.ts";

interface PendingDownload {
  readonly principal: string;
  /** Unread, so the agent sends no more than the connection buffers. */
  readonly file: IncomingMessage;
  readonly timer: NodeJS.Timeout;
}

export class Downloads {
  readonly #waiting: Map<string, PendingDownload> = new Map();

  /** Replies with the id under which the browser collects the file. */
  hold(file: IncomingMessage, principal: string): Reply {
    file.on("error", () => undefined);
    const own = [...this.#waiting.values()].filter((each) => each.principal === principal);
    if (own.length >= DOWNLOADS_WAITING_PER_PRINCIPAL_MAX) {
      file.destroy();
      return text(429, `You have ${own.length} downloads that the browser has not started: try again later`);
    }
    const id = randomUUID();
    const timer = setTimeout(() => this.take(id)?.destroy(), DOWNLOAD_START_TIMEOUT_MS);
    this.#waiting.set(id, { principal, file, timer });
    return legacyJson(JSON.stringify({ download: id }), null);
  }

  take(id: string): IncomingMessage | undefined {
    const download = this.#waiting.get(id);
    this.#waiting.delete(id);
    clearTimeout(download?.timer);
    return download?.file;
  }

  endAll(): void {
    for (const id of [...this.#waiting.keys()]) this.take(id)?.destroy();
  }
}
