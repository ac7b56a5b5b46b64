// Assembles the chunks of the agent's logs endpoint into lines with times.
import { LINE_BYTES_MAX } from "./limits.ts";

export const STREAMS = ["stdout", "stderr"] as const;
export type Stream = (typeof STREAMS)[number];

export interface Chunk {
  readonly stream: Stream;
  readonly offset: number;
  readonly time: number;
  readonly bytes: Uint8Array;
}

export interface OutputLine {
  readonly stream: Stream;
  readonly offset: number;
  /** When its first byte was written. */
  readonly time: number;
  readonly text: string;
  /** Whether output before this line was skipped between two reads. */
  readonly isAfterGap: boolean;
}

export interface TaskOutput {
  readonly lines: readonly OutputLine[];
  /** Where the next read starts. A stream is absent until it has been read. */
  readonly offsets: Readonly<Partial<Record<Stream, number>>>;
  /** The bytes of each stream's last line, if it is incomplete. They may end inside a character. */
  readonly partial: Readonly<Partial<Record<Stream, Uint8Array | undefined>>>;
}

export const NO_OUTPUT: TaskOutput = { lines: [], offsets: {}, partial: {} };

const NEWLINE = 0x0a;
const decoder = new TextDecoder();

/** @param linesMax the oldest lines beyond this number are dropped */
export function appendChunks(output: TaskOutput, chunks: readonly Chunk[], linesMax: number): TaskOutput {
  if (chunks.length === 0) return output;
  const [lines, offsets, partial] = [[...output.lines], { ...output.offsets }, { ...output.partial }];
  for (const { stream, offset, time, bytes } of chunks) {
    const hasGap = offset !== (offsets[stream] ?? offset);
    if (hasGap) partial[stream] = undefined;
    for (let from = 0; from < bytes.length;) {
      const newline = bytes.indexOf(NEWLINE, from);
      const end = newline < 0 ? bytes.length : newline;
      const before = partial[stream];
      const content = joinTruncated(before, bytes.subarray(from, end));
      const text = decoder.decode(content) + (content.length === LINE_BYTES_MAX ? "…" : "");
      const index = before === undefined ? -1 : lines.findLastIndex((line) => line.stream === stream);
      const continued = lines[index];
      if (continued !== undefined) lines[index] = { ...continued, text };
      else lines.push({ stream, offset: offset + from, time, text, isAfterGap: hasGap && from === 0 });
      partial[stream] = newline < 0 ? content : undefined;
      from = end + 1;
    }
    offsets[stream] = offset + bytes.length;
  }
  return { lines: lines.slice(-linesMax), offsets, partial };
}

function joinTruncated(before: Uint8Array | undefined, rest: Uint8Array): Uint8Array {
  const added = rest.subarray(0, LINE_BYTES_MAX - (before?.length ?? 0));
  return before === undefined ? added : Uint8Array.from([...before, ...added]);
}
