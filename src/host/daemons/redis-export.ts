// Exports committed events to a Redis stream, for dashboards and alerts that must not load the masters. The leader
// reads its own log. An event's stream id is `<log index>-<position in the entry>`, so a new leader resumes after the
// newest id in Redis without duplicates. If Redis is down, the export falls behind and the masters are unaffected.
// A restore reuses log indexes, so its revision is added to them.
import { Redis } from "ioredis";
import { describeEvent, toWallClockEvent } from "../../debugger/index.ts";
import type { LogIndex, MemberId } from "../../kernel/ids.ts";
import { asIndex } from "../../kernel/ids.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import { plainJson } from "../format/plain-json.ts";
import { readableEvent } from "../format/readable-statuses.ts";

/** The approximate maximum length of the stream. */
export const STREAM_EVENTS_MAX = 1_000_000;
/** A batch takes no further entries once it has this many events. */
const EVENTS_PER_BATCH = 1_000;
/** The delay when there are no new events, Redis is down, or this master is not the leader. Milliseconds. */
const POLL_MS = 200;

export interface RedisExport {
  /** Does not wait for Redis: the next leader resumes after the last exported entry. */
  close(): void;
}

export interface RedisExportOptions {
  /** redis:// or rediss:// */
  readonly url: string;
  readonly clusterName: string;
  readonly self: MemberId;
  readonly master: Master;
  readonly logger: Logger;
}

export function streamKey(clusterName: string): string {
  return `tepui:${clusterName}:events`;
}

/** Runs until it is closed. Only the leader writes. */
export function startRedisExport(options: RedisExportOptions): RedisExport {
  // A Redis that restarts can lose its newest events, so `position` holds for one connection. The client must not
  // reconnect by itself and send a batch that follows the lost ones.
  const redis = new Redis(options.url, { lazyConnect: true, retryStrategy: null, enableOfflineQueue: false });
  let failing = false;
  const onFailure = (error: unknown): void => {
    if (!failing && !closed) options.logger.warn("redis export is behind", { reason: String(error) });
    failing = true;
  };
  redis.on("error", onFailure);
  let closed = false;
  let position: LogIndex | null = null;

  async function exportOnce(): Promise<boolean> {
    if (!options.master.status().ready) {
      position = null;
      return false;
    }
    if (redis.status !== "ready") {
      position = null;
      await redis.connect();
    }
    position ??= await lastExported(redis, options);
    const next = await exportBatch(redis, options, position);
    failing = false;
    const progressed = next > position;
    position = next;
    return progressed;
  }

  async function loop(): Promise<void> {
    while (!closed) {
      const progressed = await exportOnce().catch((error: unknown) => {
        onFailure(error);
        position = null;
        return false;
      });
      if (!progressed) await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  void loop();
  return {
    close() {
      closed = true;
      redis.disconnect();
    },
  };
}

/** Index of the entry of the newest event in Redis; 0 if there is none. */
async function lastExported(redis: Redis, { clusterName, master }: RedisExportOptions): Promise<LogIndex> {
  const { restore } = master.state();
  const [[id = "0", fields = []] = []] = await redis.xrevrange(streamKey(clusterName), "+", "-", "COUNT", 1);
  const index = Number(fields[1] ?? 0);
  const isBeforeRestore = restore !== undefined && Number.parseInt(id, 10) < restore.revision;
  return asIndex(isBeforeRestore ? Math.min(index, restore.index - 1) : index);
}

/**
 * Exports one batch in a transaction, so that the next leader never sees a partial entry and a former leader's writes
 * cannot interleave.
 * @param position the last entry in Redis; there is a gap if the log no longer reaches back to it
 * @returns the index of the last entry now in Redis
 */
async function exportBatch(redis: Redis, options: RedisExportOptions, position: LogIndex): Promise<LogIndex> {
  const key = streamKey(options.clusterName);
  const offset = options.master.state().restore?.revision ?? 0;
  const additions: (string | number)[][] = [];
  let last: LogIndex | null = null;
  for (const entry of await options.master.history(position)) {
    if (last === null && position > 0 && entry.index > position + 1) {
      options.logger.warn("redis export has a gap", { from: position + 1, to: entry.index - 1 });
    }
    last = entry.index;
    if (entry.index === position) continue;
    entry.events.forEach((logged, n) => {
      const event = toWallClockEvent(logged, entry);
      const body = ["index", entry.index, "term", entry.term, "time", entry.wall, "kind", event.kind];
      const text = ["text", describeEvent(readableEvent(event)), "event", JSON.stringify(event, plainJson)];
      const id = `${offset + entry.index}-${n + 1}`;
      additions.push(["xadd", key, "MAXLEN", "~", STREAM_EVENTS_MAX, id, ...body, ...text]);
    });
    if (additions.length >= EVENTS_PER_BATCH) break;
  }
  if (additions.length > 0) throwOnError(await redis.multi(additions).exec());
  return last ?? position;
}

/** Ignores duplicate ids, which result from retrying after a lost response. */
function throwOnError(results: readonly [Error | null, unknown][] | null): void {
  for (const [error] of results ?? []) {
    if (error !== null && !error.message.includes("equal or smaller than the target stream top item"))
      throw error;
  }
}
