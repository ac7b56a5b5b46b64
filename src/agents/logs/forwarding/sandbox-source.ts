// Reads a container's `stdout` and `stderr`, with the times of its log index.
import { closeSync, constants } from "node:fs";
import { LOG_STREAMS, type LogStream } from "../../../contract/task-logs.ts";
import { hasCode } from "../../../kernel/errors.ts";
import type { Clock } from "../../../kernel/ports.ts";
import { openOutput, statOutput } from "../output-file.ts";
import type { TaskLogs } from "../task-logs.ts";
import { FORWARD_HOLD_BYTES_MAX, FORWARD_INDEX_RECORDS, FORWARD_TIME_SHIFT_MS_MAX } from "./limits.ts";
import { merge, readLines } from "./lines.ts";
import { gapUntil, type Part, type Position, type Source, type SourceState } from "./model.ts";
import { attributesByLine } from "./shared-log.ts";

interface Line {
  readonly stream: LogStream;
  /** Null for a gap, which has the time 0. */
  readonly text: string | null;
  readonly end: number;
  readonly writtenMs: number;
  readonly hasNewline?: boolean;
}

export function sandboxSource(
  { sandbox, resource, positions, isShared }: SourceState,
  logs: TaskLogs,
  clock: Clock,
): Source {
  const held = { stdout: 0, stderr: 0 };
  const positionOf = (stream: LogStream): Position => (positions[stream] ??= { offset: 0, size: 0 });

  function poll(): void {
    for (const stream of LOG_STREAMS) {
      const position = positionOf(stream);
      const size = statOutput(`${sandbox}/${stream}`)?.size ?? position.size;
      // The task has truncated the file.
      if (size < Math.max(position.size, position.offset)) position.offset = 0;
      position.size = size;
      held[stream] = Math.max(position.offset, size - FORWARD_HOLD_BYTES_MAX);
    }
    logs.holdBriefly(sandbox, held);
  }

  function* readStream(stream: LogStream, isFinal: boolean): Generator<Line> {
    const { offset, size } = positionOf(stream);
    if (offset === size) return;
    let fd: number | undefined;
    try {
      fd = openOutput(`${sandbox}/${stream}`, constants.O_RDONLY);
      yield* readRetained(fd, stream, isFinal);
    } catch (error) {
      if (hasCode(error, "EMFILE") || hasCode(error, "ENFILE")) throw error;
      yield { stream, text: null, end: size, writtenMs: 0 };
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }

  function* readRetained(fd: number, stream: LogStream, isFinal: boolean): Generator<Line> {
    const { offset, size } = positionOf(stream);
    const recent = logs.view(sandbox, FORWARD_INDEX_RECORDS);
    const { index, start } = recent.index.at(0)[stream] <= offset ? recent : logs.view(sandbox);
    const first = Math.max(offset, Math.min(start[stream], size));
    if (first > offset) yield { stream, text: null, end: first, writtenMs: 0 };
    let [indexedTo, writtenMs] = [0, 0];
    for (const { text, end, hasNewline } of readLines(fd, { offset: first, size }, isFinal)) {
      if (end > indexedTo) {
        const row = index.at(index.search((each) => each[stream] >= end));
        [indexedTo, writtenMs] = [row[stream] || size, row.time || clock.wallMs()];
      }
      yield { stream, text, end, writtenMs, hasNewline };
    }
  }

  function* read(isFinal: boolean): Generator<Part> {
    poll();
    const [stdout, stderr] = [positionOf("stdout"), positionOf("stderr")];
    const offsets = { stdout: stdout.offset, stderr: stderr.offset };
    const isStderrLater =
      ((stderr.timeMs ?? 0) - (stdout.timeMs ?? 0) || (stderr.nanos ?? 0) - (stdout.nanos ?? 0)) > 0;
    let { timeMs = 0, nanos = 0 } = isStderrLater ? stderr : stdout;
    const attributesOf = attributesByLine(resource);
    const streams = LOG_STREAMS.map((stream) => readStream(stream, isFinal));
    for (const { stream, text, end, writtenMs, hasNewline } of merge(
      streams,
      (a, b) => a.writtenMs - b.writtenMs,
    )) {
      const [position, bytes] = [positionOf(stream), end - offsets[stream]];
      offsets[stream] = end;
      if (text === null) {
        yield { ...gapUntil(position, end), bytes };
        continue;
      }
      // A line that has waited for its newline follows the lines that were sent meanwhile. Only an earlier release, which
      // sent the streams separately, can have left complete lines far behind. Those keep their times.
      const isBehind = hasNewline && writtenMs < timeMs - FORWARD_TIME_SHIFT_MS_MAX;
      if (writtenMs >= timeMs + 1 || isBehind) [timeMs, nanos] = [Math.floor(writtenMs), 0];
      // The lines of one millisecond are a nanosecond apart, so that a collector keeps their order and merges none.
      else nanos += 1;
      const own = isShared && stream === "stdout" ? attributesOf(text) : resource;
      const record = { resource: own, stream, timeMs, nanos, text };
      yield { record, bytes, position, next: { offset: end, timeMs, nanos } };
    }
  }

  return { poll, read };
}
