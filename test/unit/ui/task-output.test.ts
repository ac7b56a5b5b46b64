// Tests the handling of task output in the web UI: line splitting, the file window, ANSI escapes and RecordIO.
import { expect, it } from "vitest";
import { parseAnsi } from "../../../web/src/task/ansi.ts";
import {
  allBlocks,
  append,
  emptyWindow,
  type FileWindow,
  firstLineStart,
  parseChunk,
  prepend,
  trimAround,
} from "../../../web/src/task/file-window.ts";
import { findLastLine } from "../../../web/src/task/line-search.ts";
import { encodeRecord, RecordDecoder } from "../../../web/src/task/recordio.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const linesOf = ({ blocks }: FileWindow) => blocks.flatMap(({ lines }) => lines);

it("assembles lines from chunks that end anywhere", () => {
  const file = bytes("één\nzwei\n\nthree");
  let window = emptyWindow(0);
  for (const byte of file) window = append(window, Uint8Array.of(byte));
  expect([linesOf(window), allBlocks(window).at(-1)?.lines[0], window.end]).toEqual([
    ["één", "zwei", ""],
    "three",
    file.length,
  ]);
});

it("loads each line once when reading backward", () => {
  const text = Array.from({ length: 500 }, (_, at) => `line ${at}`).join("\n");
  const file = bytes(`${text}\n`);
  for (const chunkSize of [20, 64, 1_000]) {
    const from = file.length - chunkSize;
    const start = firstLineStart(file.subarray(from), from);
    let window = append(emptyWindow(from + start), file.subarray(from + start));
    while (window.start > 0) {
      const offset = Math.max(0, window.start - chunkSize);
      window = prepend(window, file.subarray(offset, window.start), offset);
    }
    expect(linesOf(window).join("\n")).toBe(text);
  }
});

it("bounds the window in a long file, and finds any line", () => {
  const file = bytes(Array.from({ length: 30_000 }, (_, at) => `line ${at}.\n`).join(""));
  let window = emptyWindow(0);
  for (let at = 0; at < file.length; at += 9_999) window = append(window, file.subarray(at, at + 9_999));
  expect(linesOf(window).length).toBeLessThan(10_000);
  expect(linesOf(window).at(-1)).toBe("line 29999.");

  const middle = window.start;
  const before = prepend(window, file.subarray(0, middle), 0);
  expect([before.start, linesOf(before)[0], before.end < middle]).toEqual([0, "line 0.", true]);
  const last = Number(linesOf(before).at(-1)?.match(/\d+/)?.[0]);
  const after = append(before, file.subarray(before.end, before.end + 1_000));
  expect(linesOf(after)).toContain(`line ${last + 1}.`);

  const whole = parseChunk(file, 0);
  const found = findLastLine(whole, "line 1234", null);
  const next = findLastLine(whole, "line 1234", found);
  expect([found, next].map((position) => textAt(whole, position))).toEqual(["line 12349.", "line 12348."]);
  expect(textAt(trimAround(whole, found?.offset ?? 0), found)).toBe("line 12349.");
});

function textAt(
  { blocks }: FileWindow,
  position: { offset: number; line: number } | null,
): string | undefined {
  return blocks.find(({ offset }) => offset === position?.offset)?.lines[position?.line ?? 0];
}

it("keeps colors, drops other escape sequences and shows control characters", () => {
  const render = (line: string) =>
    parseAnsi(line).map(({ text, className }) => (className === "" ? text : `<${className}>${text}`));
  expect(render("\u001b[1;31mred\u001b[0m plain")).toEqual(["<bold fg-1>red", " plain"]);
  expect(render("\u001b[38;5;9ma\u001b[38;2;0;255;0mb\u001b[39mc")).toEqual(["<fg-9>a", "<fg-10>b", "c"]);
  expect(render("\u001b[2J\u001b[Hhome\u001b]0;title\u0007\u001b[?25l\u001b(B!").join("")).toBe("home!");
  expect(render("50%\r100%\r").join("")).toBe("50%\n100%");
  expect(render("a\u0007b\u0000\tc").join("")).toBe("a␇b␀\tc");
});

it("decodes RecordIO from chunks that end anywhere", () => {
  const decoder = new RecordDecoder();
  const stream = [{ a: "ö" }, { b: 1 }].flatMap((message) => [...encodeRecord(message)]);
  expect(stream.flatMap((byte) => decoder.decode(Uint8Array.of(byte)))).toEqual([{ a: "ö" }, { b: 1 }]);
});
