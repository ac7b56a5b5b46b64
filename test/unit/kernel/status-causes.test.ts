// The cause of a kill, as far as the fields of a Mesos status give it.
import { expect, test } from "vitest";
import { killCauseOf } from "../../../src/kernel/declarations/kill-cause.ts";

test.each([
  ["CONTAINER_LIMITATION_MEMORY", false, "out-of-memory"],
  ["CONTAINER_LIMITATION_DISK", true, "disk-limit"],
  ["EXECUTOR_REGISTRATION_TIMEOUT", true, "executor-timeout"],
  ["EXECUTOR_REREGISTRATION_TIMEOUT", true, "executor-timeout"],
  ["AGENT_REMOVED", true, "agent-removed"],
  ["AGENT_REMOVED_BY_OPERATOR", true, "agent-removed"],
  ["FRAMEWORK_REMOVED", true, "framework-removed"],
  ["AGENT_DRAINING", true, "drain"],
  ["AGENT_DRAINING", false, "health-check"],
  ["RECONCILIATION", false, undefined],
])("REASON_%s with healthy=%s means %s", (reason, healthy, cause) => {
  expect(killCauseOf({ state: "TASK_KILLED", reason: `REASON_${reason}`, healthy })).toBe(cause);
});
