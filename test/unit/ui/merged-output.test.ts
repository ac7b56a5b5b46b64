// Assembles a task's output chunks into lines.
import { expect, test } from "vitest";
import { LINE_BYTES_MAX } from "../../../web/src/logs/limits.ts";
import { appendChunks, type Chunk, NO_OUTPUT } from "../../../web/src/logs/task-output.ts";

const chunk = (stream: Chunk["stream"], offset: number, time: number, data: string | Buffer): Chunk => ({
  stream,
  offset,
  time,
  bytes: Buffer.from(data),
});

test("completes a line that is split inside a character, across reads and the other stream", () => {
  const bytes = Buffer.from("a\ncafé\nb");
  const first = appendChunks(
    NO_OUTPUT,
    [chunk("stdout", 0, 1, bytes.subarray(0, 6)), chunk("stderr", 0, 2, "e\n")],
    9,
  );
  const { lines, offsets } = appendChunks(first, [chunk("stdout", 6, 3, bytes.subarray(6))], 9);
  expect(lines.map(({ time, text }) => `${time} ${text}`)).toEqual(["1 a", "1 café", "2 e", "3 b"]);
  expect(offsets).toEqual({ stdout: 9, stderr: 2 });
});

test("marks skipped output, truncates long lines and drops the oldest lines", () => {
  const long = "x".repeat(LINE_BYTES_MAX);
  const chunks = [chunk("stdout", 50, 1, "old\nhalf"), chunk("stdout", 90, 2, `${long}y\nend\n`)];
  expect(appendChunks(NO_OUTPUT, chunks, 3).lines).toMatchObject([
    { text: "half", isAfterGap: false },
    { text: `${long}…`, isAfterGap: true },
    { text: "end", isAfterGap: false },
  ]);
});
