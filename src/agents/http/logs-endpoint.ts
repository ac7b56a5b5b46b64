// Serves a task's output with timestamps and both streams in order. Access is authorized like the sandbox's files.
import { fstatSync } from "node:fs";
import { readlink } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { basename, dirname } from "node:path";
import { pipeline } from "node:stream/promises";
import {
  LOG_STREAMS,
  LOGS_NOT_FOUND,
  type LogChunk,
  type LogOffsets,
  type LogStart,
  type LogStream,
} from "../../contract/task-logs.ts";
import type { FileSource, OpenedFile } from "../../http/file-source.ts";
import { FILE_FORBIDDEN } from "../../http/files.ts";
import { RECOVERING, sendText, writeResponseHead } from "../../http/responses.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { LOG_POLL_MS } from "../logs/limits.ts";
import { EMPTY_INDEX } from "../logs/log-index.ts";
import {
  findStart,
  type LogFile,
  type LogQuery,
  logUntil,
  type OpenLog,
  type OutputChunk,
  readLog,
} from "../logs/read-log.ts";
import type { LogView, TaskLogs } from "../logs/task-logs.ts";
import { followFile, watchChanges } from "./follow-file.ts";

interface LogsRequest extends LogQuery {
  readonly path: string;
  readonly streams: readonly LogStream[];
  readonly follows: boolean;
  /** Milliseconds since the epoch. */
  readonly until: number | undefined;
}

const NO_INDEX: LogView = {
  index: EMPTY_INDEX,
  start: EMPTY_INDEX.start,
  exited: AbortSignal.abort(),
  hold: () => () => undefined,
};

export async function serveLogs(
  api: {
    readonly files: FileSource;
    readonly logs?: TaskLogs | undefined;
    readonly agent?: { readonly isRecovering: boolean };
  },
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const query = parseQuery(new URL(request.url ?? "/", "http://agent").searchParams);
  if (!query.ok) return sendText(response, { status: 400, text: query.error });
  // Until it has recovered, the agent does not know which containers are still running.
  if (query.value.follows && api.agent?.isRecovering === true) return sendText(response, RECOVERING);
  const files: Record<LogStream, LogFile | undefined> = { stdout: undefined, stderr: undefined };
  try {
    for (const stream of query.value.streams) {
      const file = await api.files.open(`${query.value.path}/${stream}`);
      if (file.ok) files[stream] = { ...file.value, mtimeMs: (await file.value.handle.stat()).mtimeMs };
      else if (file.error === "forbidden") return sendText(response, FILE_FORBIDDEN);
    }
    const file = files.stdout ?? files.stderr;
    if (file === undefined) return sendText(response, { status: 404, text: LOGS_NOT_FOUND });
    const { view, reload } = await logOf(api.logs, file);
    const log = { files, view, nowMs: Date.now() };
    const { until } = query.value;
    await sendLog(until === undefined ? log : logUntil(log, until), reload, query.value, response);
  } finally {
    for (const stream of LOG_STREAMS) await files[stream]?.handle.close();
  }
}

async function sendLog(
  log: OpenLog,
  reload: () => LogView,
  query: LogsRequest,
  response: ServerResponse,
): Promise<void> {
  const cursor = await findStart(log, query);
  const held: Partial<LogOffsets> = Object.fromEntries(
    query.streams.map((stream) => [stream, cursor[stream]]),
  );
  const release = log.view.hold(held);
  const closed = new AbortController();
  response.once("close", () => closed.abort());
  if (response.destroyed) closed.abort();
  const chunks = query.follows ? followLog(log, reload, cursor, closed.signal) : readLog(log, cursor);
  async function* lines(): AsyncGenerator<string> {
    yield `${JSON.stringify({ start: cursor } satisfies LogStart)}\n`;
    for await (const { bytes, ...chunk } of chunks) {
      held[chunk.stream] = chunk.offset;
      yield `${JSON.stringify({ ...chunk, data: bytes.toString("base64") } satisfies LogChunk)}\n`;
    }
  }
  writeResponseHead(response, 200, { "Content-Type": "application/x-ndjson" });
  // A failure destroys the response, which tells the client that it is incomplete.
  await pipeline(lines, response).catch(() => undefined);
  release();
}

/** Yields the output until the container has exited and everything has been read. */
async function* followLog(
  log: OpenLog,
  reload: () => LogView,
  cursor: LogOffsets,
  closed: AbortSignal,
): AsyncGenerator<OutputChunk> {
  const finished = AbortSignal.any([log.view.exited, closed]);
  const fds = LOG_STREAMS.flatMap((stream) => log.files[stream]?.handle.fd ?? []);
  const changes = watchChanges(finished.aborted ? [] : fds, finished);
  try {
    for (let { view } = log; !closed.aborted; await changes.next()) {
      // Checked before the read, so that output written before the exit is still delivered.
      const isLast = finished.aborted;
      const files = { stdout: withCurrentSize(log.files.stdout), stderr: withCurrentSize(log.files.stderr) };
      for (const stream of LOG_STREAMS) if ((files[stream]?.size ?? 0) < cursor[stream]) cursor[stream] = 0;
      const startedMs = performance.now();
      yield* readLog({ files, view, nowMs: Date.now() }, cursor);
      if (isLast) return;
      // For a reader that keeps up, the files' modification times are as precise as the index, which is slow to load.
      view = performance.now() - startedMs > LOG_POLL_MS ? reload() : { ...view, index: EMPTY_INDEX };
    }
  } finally {
    changes.stop();
  }
}

function withCurrentSize(file: LogFile | undefined): LogFile | undefined {
  if (file === undefined) return undefined;
  const { size, mtimeMs } = fstatSync(file.handle.fd);
  return { handle: file.handle, size, mtimeMs };
}

function parseQuery(query: URLSearchParams): Result<LogsRequest, string> {
  const path = query.get("path") ?? "";
  if (path === "") return err("Expecting 'path=value' in query.\n");
  const streams = LOG_STREAMS.filter((stream) => (query.get("stream") ?? stream) === stream);
  if (streams.length === 0) return err("Expecting 'stream' to be 'stdout' or 'stderr'.\n");
  const invalid = ["stdout", "stderr", "since", "until", "tail"].find(
    (name) => !/^\d{1,16}$/.test(query.get(name) ?? "0"),
  );
  if (invalid !== undefined) return err(`Expecting '${invalid}' to be a non-negative integer.\n`);
  const number = (name: string) => (query.has(name) ? Number(query.get(name)) : undefined);
  const offsets = { stdout: number("stdout") ?? 0, stderr: number("stderr") ?? 0 };
  const follows = query.get("follow") === "true";
  const until = number("until");
  if (until !== undefined && (follows || query.has("stdout") || query.has("stderr")))
    return err("'until' cannot be combined with 'follow' or offsets.\n");
  return ok({ path, streams, follows, offsets, until, since: number("since"), tail: number("tail") });
}

/** Follows an output file like followFile, and keeps rotation from overtaking the reader. */
export async function* followOutput(
  logs: TaskLogs | undefined,
  file: OpenedFile,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const { stream = "stdout", view } = await logOf(logs, file);
  const held = { [stream]: file.size };
  const release = view.hold(held);
  try {
    for await (const { bytes, offset } of followFile(file, signal, () => view.start[stream])) {
      held[stream] = offset;
      yield bytes;
    }
  } finally {
    release();
  }
}

/** Finds the log to which an open file belongs. `stream` is undefined for any other file. */
async function logOf(
  logs: TaskLogs | undefined,
  { handle }: OpenedFile,
): Promise<{ readonly stream: LogStream | undefined; readonly view: LogView; reload(): LogView }> {
  const path = await readlink(`/proc/self/fd/${handle.fd}`);
  const stream = LOG_STREAMS.find((name) => name === basename(path));
  const reload = (): LogView => (stream && logs?.view(dirname(path))) ?? NO_INDEX;
  return { stream, view: reload(), reload };
}

/** Adds `firstOffset` to the output files, so that a download omits the part that rotation has discarded. */
export function withLogStarts(source: FileSource, logs: TaskLogs | undefined): FileSource {
  return {
    ...source,
    async open(path) {
      const file = await source.open(path);
      if (!file.ok) return file;
      const firstOffset = async () => {
        const { stream, view } = await logOf(logs, file.value);
        return stream === undefined ? 0 : view.start[stream];
      };
      return ok({ ...file.value, firstOffset });
    },
  };
}
