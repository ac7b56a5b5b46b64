// The key sequence that detaches from a task.
import { expect, test } from "vitest";
import { DetachKeyDetector, parseDetachKeys } from "../../../../../src/frameworks/sdk/agent/detach-keys.ts";

function typeKeys(detector: DetachKeyDetector, text: string): readonly [rest: string, isLeaving: boolean] {
  const { rest, shouldDetach } = detector.take(Buffer.from(text));
  return [Buffer.from(rest).toString(), shouldDetach];
}

test("detaches only on the full sequence and forwards a partial match", () => {
  const detector = new DetachKeyDetector(parseDetachKeys("ctrl-p,ctrl-q"));
  expect(typeKeys(detector, "ls\x10")).toEqual(["ls", false]);
  expect(typeKeys(detector, "x")).toEqual(["\x10x", false]);
  expect(typeKeys(detector, "\x10\x10")).toEqual(["\x10", false]);
  expect(typeKeys(detector, "\x11more")).toEqual(["", true]);
});

test("parses Docker's syntax", () => {
  expect([...parseDetachKeys("Ctrl-A, d")]).toEqual([1, 100]);
  expect(() => parseDetachKeys("shift-q")).toThrow("ctrl-p,ctrl-q");
});
