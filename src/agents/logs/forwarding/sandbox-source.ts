// Reads a container's `stdout` and `stderr`, with the times of its log index.
import { closeSync, constants } from "node:fs";
import { LOG_STREAMS, type LogStream } from "../../../contract/task-logs.ts";
import { hasCode } from "../../../kernel/errors.ts";
import type { Clock } from "../../../kernel/ports.ts";
import { openOutput, statOutput } from "../output-file.ts";
import type { TaskLogs } from "../task-logs.ts";
import { FORWARD_HOLD_BYTES_MAX, FORWARD_INDEX_RECORDS } from "./limits.ts";
import { readLines } from "./lines.ts";
import {
  type Chunk,
  type LogRecord,
  lostChunk,
  type Position,
  type Room,
  type Source,
  type SourceState,
} from "./model.ts";

export function sandboxSource(
  { sandbox, resource, positions }: SourceState,
  logs: TaskLogs,
  clock: Clock,
): Source {
  const held = { stdout: 0, stderr: 0 };
  const streams = [...LOG_STREAMS];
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

  function readStream(stream: LogStream, room: Room, isFinal: boolean): Chunk | readonly [] {
    const position = positionOf(stream);
    if (position.offset === position.size) return [];
    let fd: number | undefined;
    try {
      fd = openOutput(`${sandbox}/${stream}`, constants.O_RDONLY);
      return readChunk(fd, stream, room, isFinal);
    } catch (error) {
      if (hasCode(error, "EMFILE") || hasCode(error, "ENFILE")) throw error;
      return lostChunk(position);
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }

  function readChunk(fd: number, stream: LogStream, room: Room, isFinal: boolean): Chunk {
    const position = positionOf(stream);
    const recent = logs.view(sandbox, FORWARD_INDEX_RECORDS);
    const { index, start } = recent.index.at(0)[stream] <= position.offset ? recent : logs.view(sandbox);
    const first = Math.max(position.offset, Math.min(start[stream], position.size));
    const records: LogRecord[] = [];
    let { offset, timeMs = 0, nanos = 0 } = { ...position, offset: first };
    let indexedTo = 0;
    for (const { text, end } of readLines(fd, { ...position, offset }, room, isFinal)) {
      // The lines of one millisecond are a nanosecond apart, so that a collector keeps their order and merges none.
      nanos += 1;
      if (end > indexedTo) {
        const row = index.at(index.search((each) => each[stream] >= end));
        const writtenMs = Math.floor(row.time || clock.wallMs());
        indexedTo = row[stream] || position.size;
        if (writtenMs !== timeMs) [timeMs, nanos] = [writtenMs, 0];
      }
      records.push({ resource, stream, timeMs, nanos, text });
      offset = end;
    }
    return { records, lostBytes: first - position.offset, position, next: { offset, timeMs, nanos } };
  }

  return {
    poll,
    read(room, isFinal) {
      poll();
      // The streams take turns, so that neither starves the other.
      return streams.reverse().flatMap((stream) => readStream(stream, room, isFinal));
    },
  };
}
