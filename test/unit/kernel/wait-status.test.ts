import { expect, test } from "vitest";
import { parseShellExitCode } from "../../../src/kernel/wait-status.ts";

test.each([
  ["Command terminated with signal Killed", 137],
  ['Command terminated with signal Killed. Volume "data" has reached its size of 10 MB', 137],
  ["Command terminated with signal Aborted (core dumped). The container could not start a process", 134],
  ["Command exited with status 2. The container could not start a process", 2],
])("the exit code of %s is %i", (message, code) => {
  expect(parseShellExitCode(message)).toBe(code);
});
