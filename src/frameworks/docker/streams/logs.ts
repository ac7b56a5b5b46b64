// GET /containers/{id}/logs.

import type { LogStream } from "../../../contract/task-logs.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { booleanParam, timeParam } from "../http/query.ts";
import type { Call } from "../http/route.ts";
import { findContainerOrTask } from "../swarm/containers/lookup.ts";
import { encodeOutput, reportUnconfirmedAccess, send, streamContentType } from "./frames.ts";
import { type LineQuery, type LogLine, readLines } from "./log-lines.ts";
import { sourceOf } from "./output.ts";
import { liveRun } from "./runs.ts";

export interface LogsRequest extends LineQuery {
  readonly until: number | undefined;
  readonly timestamps: boolean;
  readonly details: boolean;
}

/** @returns undefined for both streams, and null for none */
export function streamParam(query: URLSearchParams): LogStream | undefined | null {
  const stdout = booleanParam(query, "stdout");
  const stderr = booleanParam(query, "stderr");
  if (stdout === stderr) return stdout ? undefined : null;
  return stdout ? "stdout" : "stderr";
}

export function parseLogsRequest(query: URLSearchParams, now: number): LogsRequest {
  const stream = streamParam(query);
  if (stream === null) throw invalid("Bad parameters: you must choose at least one stream");
  const until = timeParam(query, "until", now);
  // As in Docker, any other value means all lines.
  const tail = /^\s*\d{1,15}\s*$/.exec(query.get("tail") ?? "")?.[0];
  return {
    stream,
    since: timeParam(query, "since", now),
    until,
    tail: tail === undefined ? undefined : Number(tail),
    follow: booleanParam(query, "follow") && (until === undefined || until > now),
    timestamps: booleanParam(query, "timestamps"),
    details: booleanParam(query, "details"),
  };
}

export async function containerLogs(call: Call): Promise<undefined> {
  const { engine, response } = call;
  const now = engine.clock.wallMs();
  const request = parseLogsRequest(call.query, now);
  const container = await findContainerOrTask(call, "change");
  const { config, hostConfig } = container.definition;
  if (container.status === "removing" || container.status === "dead")
    throw new EngineError(409, "can not get logs from container which is dead or marked for removal");
  if (hostConfig.LogConfig?.Type === "none")
    throw new EngineError(501, "configured logging driver does not support reading");
  const follow = request.follow && liveRun(container) !== undefined;
  const { stream, since, tail, until = Number.POSITIVE_INFINITY } = request;
  const expired = new AbortController();
  const signal = AbortSignal.any([call.signal, expired.signal]);
  if (follow && until - now < 2 ** 31)
    void delay(engine.clock, until - now, signal).then(() => expired.abort());
  const sources = container.runs.map((run) => sourceOf(engine, container.id, run));
  response.setHeader("Content-Type", streamContentType(config.Tty, call.version));
  reportUnconfirmedAccess(response, config.Tty);
  if (follow) response.flushHeaders();
  try {
    for await (const lines of readLines(engine, sources, { stream, since, tail, follow }, signal)) {
      const selected = lines.filter(({ time }) => time >= (since ?? 0) && time <= until);
      await send(response, Buffer.concat(selected.map((line) => encodeLine(line, request, config.Tty))));
      if (lines.some(({ time }) => time > until)) break;
    }
  } catch (error) {
    if (!response.headersSent) throw error;
    await send(
      response,
      encodeOutput(config.Tty, "error", Buffer.from(`Error grabbing logs: ${errorMessage(error)}\n`)),
    );
  } finally {
    expired.abort();
  }
  response.end();
  return undefined;
}

/** @param attributes what `details` shows */
export function encodeLine(
  { stream, time, bytes }: LogLine,
  { timestamps, details }: LogsRequest,
  hasTerminal: boolean,
  attributes = "",
): Uint8Array {
  const prefix = (timestamps ? `${formatTime(time)} ` : "") + (details ? `${attributes} ` : "");
  return encodeOutput(
    hasTerminal,
    stream,
    prefix === "" ? bytes : Buffer.concat([Buffer.from(prefix), bytes]),
  );
}

/** RFC 3339 with nine decimals. Whole milliseconds, so that the time selects its own line as `since` or `until`. */
function formatTime(time: number): string {
  return new Date(time).toISOString().replace("Z", "000000Z");
}
