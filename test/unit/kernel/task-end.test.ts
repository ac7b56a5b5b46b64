import { expect, test } from "vitest";
import { endFields, taskEndOf, withEnd } from "../../../src/kernel/declarations/launch-failure.ts";

// The texts are literals on purpose: earlier releases wrote them, so they must match after any rewording.
test.each([
  ["Command exited with status 3", { cause: "exited", exitCode: 3 }],
  ["Command terminated with signal Killed", { cause: "signaled", exitCode: 137 }],
  [
    "Command terminated with signal Aborted (core dumped). The container could not start a process",
    { cause: "signaled", exitCode: 134 },
  ],
  ['Command exited with status 2. Volume "data" has reached its size of 10 MB', { exitCode: 2 }],
  [
    "Command terminated with signal Terminated, as requested by 'exited with status 5'",
    { cause: "killed", exitCode: 143 },
  ],
  [
    'Command exited with status 0, as requested by the move of volume "data"',
    { cause: "volume-moved", exitCode: 0, killCause: "volume-move" },
  ],
  ["Failed to launch container (unknown-user): the program exited with status 1", { cause: "unknown-user" }],
  ["The workload policy of namespace 'shop' does not allow devices", { cause: "workload-policy" }],
  ["Namespace 'shop' has reached its limit tasks (3)", { cause: "namespace-limit" }],
  ['Unsupported: DockerInfo.parameters "interactive"', { cause: "input-unsupported" }],
  ["the task's result was lost in a restore", { cause: "lost-in-restore" }],
  ["Killed during launch", {}],
])("reads the message %j of an earlier release", (message, end) => {
  expect(taskEndOf({ message })).toEqual(end);
});

test("codes take precedence over the message, also in a record of the status", () => {
  const message = 'Command exited with status 9, as requested by the move of volume "data"';
  const status = withEnd({ message }, { cause: "killed", exitCode: 143 });
  expect(taskEndOf(status)).toEqual({ cause: "killed", exitCode: 143 });
  expect(taskEndOf({ message, ...endFields(status) })).toEqual({ cause: "killed", exitCode: 143 });
  expect(taskEndOf(withEnd(status, { cause: "volume-full" }))).toEqual({
    cause: "volume-full",
    exitCode: 143,
  });
});
