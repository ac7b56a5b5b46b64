// A backup's pause must not fail a task's health check.
import { expect, test } from "vitest";
import type { CheckerOptions } from "../../../../src/agents/checks/checker.ts";
import { Checker } from "../../../../src/agents/checks/checker.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { asId } from "../../../../src/kernel/ids.ts";

test.each([
  [false, "tcp"],
  [true, "skipped"],
])("a check that fails while a pause begins (%s) has the outcome %s", async (pauses, kind) => {
  let isPaused = false;
  const probe = async () => {
    isPaused = pauses;
    return { kind: "tcp", succeeded: false } as const;
  };
  const input = await new Promise((onInput) => {
    const options = { clock: nodeClock, probes: { probe }, wasPaused: () => isPaused, onInput };
    new Checker(options as unknown as CheckerOptions).schedule({
      do: "run-check",
      id: asId("container"),
      checkKind: "health",
      probe: { kind: "tcp", host: "127.0.0.1", port: 1 },
      timeoutMs: 60_000,
    });
  });
  expect(input).toMatchObject({ outcome: { kind } });
});
