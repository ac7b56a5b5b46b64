// Turns the output of successive tasks into the entries of Docker's log: lines with a stream and a time.
import { LOG_STREAMS, type LogOffsets, type LogStream } from "../../../contract/task-logs.ts";
import type { EngineBase } from "../engine.ts";
import { DOCKER_LOG_LINE_BYTES_MAX } from "./limits.ts";
import { type OutputChunk, type OutputQuery, type OutputSource, readOutput } from "./output.ts";

const NEWLINE = 0x0a;

export type LogLine = Omit<OutputChunk, "missed">;

export interface LineQuery extends Pick<OutputQuery, "stream" | "since" | "follow"> {
  /** Lines in total. */
  readonly tail?: number | undefined;
}

/** Yields the lines in batches. @param sources oldest first; only the last is followed */
export async function* readLines(
  engine: EngineBase,
  sources: readonly OutputSource[],
  { tail, follow, ...query }: LineQuery,
  signal: AbortSignal,
): AsyncGenerator<readonly LogLine[]> {
  const found = tail === undefined ? undefined : await findTail(engine, sources, { ...query, tail }, signal);
  let toSkip = found?.surplus ?? 0;
  for (const source of sources) {
    const from = found?.starts.get(source);
    if (found !== undefined && from === undefined) continue;
    const own = { ...query, from, follow: follow && source === sources.at(-1) };
    for await (const lines of linesOf(engine, source, own, signal)) {
      yield lines.slice(toSkip);
      toSkip = Math.max(0, toSkip - lines.length);
    }
  }
}

/** An agent counts the lines of each stream and task separately, so this reads them once to count the surplus. */
async function findTail(
  engine: EngineBase,
  sources: readonly OutputSource[],
  { tail, ...query }: Omit<LineQuery, "follow"> & { readonly tail: number },
  signal: AbortSignal,
): Promise<{ readonly starts: ReadonlyMap<OutputSource, LogOffsets>; readonly surplus: number }> {
  const starts = new Map<OutputSource, LogOffsets>();
  let count = 0;
  for (const source of sources.toReversed()) {
    const onStart = (offsets: LogOffsets): void => void starts.set(source, offsets);
    // One more, because the agent also counts an unfinished line.
    const own = { ...query, tail: tail - count + 1, follow: false, onStart };
    for await (const lines of linesOf(engine, source, own, signal)) count += lines.length;
    if (count >= tail) break;
  }
  return { starts, surplus: Math.max(0, count - tail) };
}

async function* linesOf(
  engine: EngineBase,
  source: OutputSource,
  query: OutputQuery,
  signal: AbortSignal,
): AsyncGenerator<readonly LogLine[]> {
  const isComplete = query.follow || !source.isRunning();
  const splitter = new LineSplitter();
  for await (const chunk of readOutput(engine, source, query, signal)) yield splitter.push(chunk);
  if (isComplete && !signal.aborted) yield splitter.unfinished();
}

export class LineSplitter {
  readonly #pending: Partial<Record<LogStream, LogLine>> = {};

  /** Returns the lines that the chunk completes. */
  push({ stream, time, bytes: added }: LogLine): readonly LogLine[] {
    const pending = this.#pending[stream]?.bytes;
    let bytes = pending?.length ? Buffer.concat([pending, added]) : added;
    const lines: LogLine[] = [];
    for (let length = lineLength(bytes); length > 0; length = lineLength(bytes)) {
      lines.push({ stream, time, bytes: bytes.subarray(0, length) });
      bytes = bytes.subarray(length);
    }
    this.#pending[stream] = { stream, time, bytes };
    return lines;
  }

  unfinished(): readonly LogLine[] {
    const lines = LOG_STREAMS.flatMap((stream) => this.#pending[stream] ?? []);
    return lines.filter(({ bytes }) => bytes.length > 0).sort((a, b) => a.time - b.time);
  }
}

/** Returns 0 if the first line is unfinished. */
function lineLength(bytes: Buffer): number {
  const length = bytes.subarray(0, DOCKER_LOG_LINE_BYTES_MAX).indexOf(NEWLINE) + 1;
  return length === 0 && bytes.length >= DOCKER_LOG_LINE_BYTES_MAX ? DOCKER_LOG_LINE_BYTES_MAX : length;
}
