// runc needs disk space to start a check's command, and a full disk is not the task's fault.
import { expect, test } from "vitest";
import { Checker, type CheckerOptions } from "../../../../src/agents/checks/checker.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";

test.each([
  ["OCI runtime exec failed: write /tmp/runc-process1: no space left on device", "skipped"],
  ["OCI runtime exec failed: chdir to cwd failed", "nothing"],
])("a check that cannot start (%s) has the outcome %s", async (text, kind) => {
  const call = async () => ({ status: 500, text, exit: { failure: "launch-failed" } });
  const effect = { checkKind: "health", probe: { kind: "command", request: {} }, timeoutMs: 60_000 };
  const input = await new Promise((onInput) => {
    const options = { clock: nodeClock, containers: { call }, onInput };
    new Checker(options as unknown as CheckerOptions).schedule(effect as never);
  });
  expect(input).toMatchObject({ outcome: { kind } });
});
