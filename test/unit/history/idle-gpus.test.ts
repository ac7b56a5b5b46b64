// A task's report of idle GPUs is a notice in the problem list and in `tepui why`.
// Guards: nothing.

import { expect, test } from "vitest";
import { describeDiagnosis, reportLines } from "../../../src/explain/causes/format.ts";
import { taskDiagnoser } from "../../../src/explain/stores/task-causes.ts";
import { problemsView } from "../../../src/history/views/problems.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { pathOfJob } from "../../../src/kernel/built-in/task-ids.ts";
import { IDLE_GPUS_LABEL } from "../../../src/kernel/declarations/idle-gpus.ts";
import { visibleState } from "../../../src/state/read-filter.ts";
import { Shop } from "../state/accounting/rig.ts";

function report(shop: Shop, count: number, taskId = "train"): void {
  const labels = count === 0 ? [] : [{ key: IDLE_GPUS_LABEL, value: `${count}` }];
  shop.end(taskId, "TASK_RUNNING", undefined, { labels: { labels } });
}

test("the task's namespace gets the notice until the GPUs work", () => {
  const shop = new Shop();
  shop.run("train", "kim", { cpus: 1, gpus: 4 });
  const noticesOf = (namespace: string) => {
    const member = { name: "kim", role: "member", memberships: [{ namespace, role: "viewer" }] } as const;
    const { problems } = problemsView(visibleState(shop.state, null, member), shop.state.wall, String);
    return problems.flatMap(({ kind, text }) => (kind === "gpus-idle" ? text : []));
  };
  report(shop, 3);
  expect(noticesOf("shop")).toEqual([expect.stringMatching(/train has left 3 GPUs on .* idle/)]);
  expect(noticesOf("bank")).toEqual([]);
  report(shop, 0);
  expect(noticesOf("shop")).toEqual([]);
});

test("the diagnosis of its job has the notice, which is no cause", () => {
  const shop = new Shop();
  const framework = assertDefined(shop.state.frameworks.get(shop.frameworkId), "the framework");
  Object.assign(framework, { spec: { ...framework.spec, name: "jobs" } });
  const taskId = "train";
  shop.run(taskId, "kim", { cpus: 1, gpus: 1 });
  report(shop, 1, taskId);
  const why = (name: string) =>
    describeDiagnosis(
      taskDiagnoser(shop.state, "jobs")(
        { kind: "job", name, wanted: null, running: 1, causes: [] },
        pathOfJob(name),
      ),
    );
  expect(reportLines(why("shop.train"))).toEqual([
    expect.not.stringContaining("no problem"),
    expect.stringContaining("idle GPUs: a task has left 1 GPU"),
  ]);
  expect([why("shop.train").causes, why("shop.other").idleGpus]).toEqual([[], undefined]);
});
