// The error for a job that violates its namespace's policy names the field to change.
// Guards: nothing.
import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import { admitJob } from "../../../../src/frameworks/jobs/api/namespaces.ts";
import { job } from "./world.ts";

test("a forbidden opt-out of log forwarding is an error in the job's labels, not in its run", () => {
  const policies = new Map([["shop", { ...DEFAULT_WORKLOAD_POLICY, logOptOut: false }]]);
  const definition = job("shop.report", {
    labels: { TEPUI_FORWARD_LOGS: "false" },
    run: { docker: { image: "busybox" } },
  });
  expect(admitJob(definition, { policies, hasClusterNetwork: true })).toMatchObject({
    error: { body: { details: [{ path: "/labels", errors: [expect.stringContaining("log-opt-out")] }] } },
  });
});
