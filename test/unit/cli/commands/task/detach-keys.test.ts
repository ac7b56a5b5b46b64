// The key sequence that detaches from a task.
import { expect, test } from "vitest";
import { DetachKeyDetector, parseDetachKeys } from "../../../../../src/cli/commands/task/detach-keys.ts";

function typed(watch: DetachKeyDetector, text: string): readonly [rest: string, isLeaving: boolean] {
  const { rest, shouldDetach: isLeaving } = watch.take(Buffer.from(text));
  return [Buffer.from(rest).toString(), isLeaving];
}

test("detaches only on the full sequence and forwards a partial match", () => {
  const watch = new DetachKeyDetector(parseDetachKeys("ctrl-p,ctrl-q"));
  expect(typed(watch, "ls\x10")).toEqual(["ls", false]);
  expect(typed(watch, "x")).toEqual(["\x10x", false]);
  expect(typed(watch, "\x10\x10")).toEqual(["\x10", false]);
  expect(typed(watch, "\x11more")).toEqual(["", true]);
});

test("parses Docker's syntax", () => {
  expect([...parseDetachKeys("Ctrl-A, d")]).toEqual([1, 100]);
  expect(() => parseDetachKeys("shift-q")).toThrow("ctrl-p,ctrl-q");
});
