// After a subscription, the jobs repeat the kills of ending runs, and no others.
import { expect, test, vi } from "vitest";
import { WaitingRuns } from "../../../../src/frameworks/jobs/core/queue/waiting-runs.ts";
import { liveTasks, onSubscribed } from "../../../../src/frameworks/jobs/core/reconciliation.ts";

function stateWith(frameworkId?: string) {
  const tasks = new Map(
    ["live", "ended"].map((phase, index) => [index, { phase, index, attempt: 1, agentId: "a1" }]),
  );
  const runs = new Map<string, object>([
    ["active", { run: { jobId: "j", id: "active", work: {} }, tasks, live: 1 }],
    ["stopped", { run: { jobId: "j", id: "stopped", stopping: "user" }, tasks, live: 1 }],
    ["done", { run: {}, tasks: new Map(), live: 0 }],
  ]);
  return {
    frameworkId,
    runs,
    waiting: new WaitingRuns(),
    offerControl: { onSubscribed: vi.fn() },
    reconciler: { onSubscribed: vi.fn() },
  };
}

test.each([
  ["f", []],
  [undefined, [{ kind: "framework", value: "f" }]],
])("with the stored ID %s", (stored, writes) => {
  const step = { state: stateWith(stored), writes: [], actions: [] };
  onSubscribed(step as never, "f");
  expect(step).toMatchObject({
    state: { frameworkId: "f", wantedRoles: expect.any(Set) },
    writes,
    actions: [{ kind: "kill", taskId: "j_stopped.0.1" }],
  });
  for (const part of [step.state.offerControl, step.state.reconciler])
    expect(part.onSubscribed).toHaveBeenCalledOnce();
});

test("only live tasks are reconciled", () => {
  expect(liveTasks(stateWith() as never)).toEqual(
    ["j_active.0.1", "j_stopped.0.1"].map((taskId) => ({ taskId, agentId: "a1" })),
  );
});
