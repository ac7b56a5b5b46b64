import { expect, it } from "vitest";
import { failureCause } from "../../../../src/explain/causes/failure.ts";

// The texts are literals on purpose: released agents wrote them, so they must match after any rewording.
it.each([
  ["Failed to launch container (image-not-found): no image web: 404", "image-pull", null],
  ["Failed to launch container (launch-failed): cannot use the image web: bad manifest", "image-pull", null],
  ["Failed to launch container: Failed to fetch all URIs for container 'c': 404", "launch-failure", null],
  ["Command exited with status 3", "crash-loop", 3],
  ["Command terminated with signal Killed", "crash-loop", null],
])("classifies the stored message %j as %s", (message, kind, exitCode) => {
  const details = { restarts: 0, nextAttemptAt: null, task: { id: "t", agentId: "a", host: "h" } };
  expect(failureCause({ state: "TASK_FAILED", message }, details)).toMatchObject({ kind, exitCode });
});

it.each([
  { message: "reworded", labels: { labels: [{ key: "tepui.launch.failure", value: "image-unusable" }] } },
  { message: "reworded", launchFailure: "image-not-found" as const },
])("classifies %j by its code", (failure) => {
  const details = { restarts: 0, nextAttemptAt: null, task: { id: "t", agentId: "a", host: "h" } };
  expect(failureCause({ state: "TASK_FAILED", ...failure }, details).kind).toBe("image-pull");
});
