// Tests why tasks terminated, and the tasks that the views list for a service or job.

import { expect, test } from "vitest";
import { WORKLOAD_TASKS_MAX } from "../../../src/history/limits.ts";
import { jobDetail } from "../../../src/history/views/jobs.ts";
import { taskDetail } from "../../../src/history/views/tasks.ts";
import { workloadTasks } from "../../../src/history/views/workload-tasks.ts";
import { historyQueryHelpers as decoders } from "../../../src/host/read-replica/query-helpers.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import type { TaskStateName } from "../../../src/state/model.ts";
import { completeRecord } from "../../records/complete.ts";
import { Cluster, scalars, taskSpec } from "../state/support/cluster.ts";

const INSTANCE = "shop_web.instance-0123abcd-0000-0000-0000-000000000000";
const taskId = (launch: number) => `${INSTANCE}._app.${launch}`;

function setUp(name: string, ids: readonly string[]) {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const agentId = cluster.agent(scalars({ cpus: 100 }));
  const frameworkId = cluster.subscribe({ name });
  const resources = scalars({ cpus: 1 });
  cluster.accept(
    [cluster.offer()],
    ids.map((id) => taskSpec(id, agentId, { cpus: 1, resources })),
  );
  const store = (values: Readonly<Record<string, unknown>>) => {
    const put = Object.entries(values).map(([key, value]) => ({
      key,
      value: JSON.stringify(completeRecord(key, value)),
    }));
    cluster.do({ kind: "change-store", store: { owner: "", name }, expect: [], put, deleted: [] });
  };
  const lease = [{ key: "lease", value: "{}" }];
  cluster.do({
    kind: "change-store",
    store: { owner: "", name: "marathon" },
    expect: [],
    put: lease,
    deleted: [],
  });
  store({ framework: frameworkId });
  return {
    store,
    update(id: string, state: TaskStateName, fields = {}) {
      cluster.wait(1);
      cluster.acknowledge(
        frameworkId,
        id,
        cluster.status(frameworkId, id, state, state, agentId, fields).uuid,
      );
    },
    task: (id: string) => taskDetail(cluster.state, frameworkId, id, decoders),
    workload: (id: string, selection = {}) => workloadTasks(cluster.state, id, decoders, selection),
    job: (id: string) => jobDetail(cluster.state, id, decoders.inflate, false),
  };
}

test.each([
  ["TASK_FAILED", { message: "Command exited with status 3" }, true, "exit code 3"],
  ["TASK_FAILED", { message: "Command terminated with signal Segmentation fault" }, true, "exit code 139"],
  ["TASK_FAILED", { reason: "REASON_CONTAINER_LIMITATION_MEMORY" }, true, "out of memory"],
  ["TASK_KILLED", { healthy: false }, true, "health check failed"],
  ["TASK_KILLED", { message: "Command terminated with signal Terminated" }, false, null],
] as const)("explains %s with %o", (state, fields, isFailure, reason) => {
  const { update, task } = setUp("marathon", [taskId(1)]);
  update(taskId(1), state, fields);
  expect(task(taskId(1))).toMatchObject({ owner: "/shop/web", termination: { isFailure, reason } });
});

test("reports the health checks that the services framework runs", () => {
  const [id, message] = [taskId(1), "HTTP 500"];
  const { store, update, task } = setUp("marathon", [id]);
  update(id, "TASK_RUNNING");
  expect(task(id)?.isUnhealthy).toBe(false);
  store({
    [`instance/${INSTANCE}`]: { specId: "/shop/web", tasks: { _app: { id, health: { isHealthy: false } } } },
  });
  expect(task(id)?.isUnhealthy).toBe(true);
  store({ "failure//shop/web": { taskId: id, state: "TASK_KILLED", message } });
  update(id, "TASK_KILLED");
  expect(task(id)?.termination).toMatchObject({ reason: "health check failed", message });
});

test("divides a limited list between a service's running and newest previous tasks", () => {
  const ids = Array.from({ length: 2 * WORKLOAD_TASKS_MAX }, (_, i) => taskId(i));
  const { store, update, workload } = setUp("marathon", [...ids, `shop_web2.${INSTANCE.slice(9)}._app.1`]);
  for (const id of ids.slice(0, WORKLOAD_TASKS_MAX)) update(id, "TASK_FAILED");
  expect(workload("/shop/web")).toBeNull();
  store({
    "wanted//shop/web": "1",
    [`instance/${INSTANCE}`]: { specId: "/shop/web", tasks: {}, incarnation: 5 },
  });
  const view = workload("/shop/web");
  expect(view).toMatchObject({ total: ids.length, restarts: 4 });
  expect(view?.tasks.map(({ id }) => id)).toEqual([...ids.slice(30), ...ids.slice(10, 20).reverse()]);
});

test("finds a job's failed task after the masters have dropped it", () => {
  const { store, workload } = setUp("jobs", []);
  store({
    "job/report": { dependencies: [], schedules: [], run: {} },
    "run/r1": { id: "r1", jobId: "report", work: {}, cause: {} },
    "task/r1/0": {
      index: 0,
      attempt: 2,
      phase: "failed",
      state: "TASK_FAILED",
      message: "Command exited with status 1",
    },
  });
  expect(workload("report")?.lastFailure).toMatchObject({
    id: "report_r1.0.2",
    isRetained: false,
    termination: { exitCode: 1 },
  });
});

test.each([
  ["live", "running"],
  ["waiting", "waiting"],
  ["succeeded", "waiting"],
])("an active run whose only launched task is %s is %s", (phase, state) => {
  const { store, job } = setUp("jobs", []);
  const work = { instances: 2 };
  store({
    "job/sweep": { id: "sweep", dependencies: [], schedules: [], run: work },
    "run/r1": { id: "r1", jobId: "sweep", work, cause: {} },
    "task/r1/0": { index: 0, attempt: 1, phase, state: "TASK_RUNNING", startedAt: 1 },
  });
  expect(job("sweep")).toMatchObject({ state, history: [{ state }] });
});

test("counts the tasks of a large run, and lists its early failures before the tasks that succeeded", () => {
  const { store, workload, job } = setUp("jobs", []);
  const work = { instances: 10_000 };
  store({
    "job/sweep": { id: "sweep", dependencies: [], schedules: [], run: work },
    "run/20260101000000abcde": { id: "20260101000000abcde", jobId: "sweep", work, cause: {} },
  });
  for (let first = 0; first < 500; first += 100) {
    const tasks = Array.from({ length: 100 }, (_, at) => {
      const index = first + at;
      const [phase, state] = [1, 2, 17].includes(index)
        ? ["failed", "TASK_FAILED"]
        : ["succeeded", "TASK_FINISHED"];
      return [`task/20260101000000abcde/${index}`, { index, attempt: 1, phase, state, endedAt: index }];
    });
    store(Object.fromEntries(tasks));
  }
  const counts = { waiting: 9_500, running: 0, succeeded: 497, failed: 3 };
  expect(job("sweep")).toMatchObject({ name: "/sweep", history: [{ counts, failedIndices: "1-2,17" }] });
  expect(JSON.stringify(job("sweep")).length).toBeLessThan(5_000);
  const ids = (selection: object) => workload("sweep", selection)?.tasks.map(({ id }) => id);
  const failed = [17, 2, 1].map((index) => `sweep_20260101000000abcde.${index}.1`);
  expect([ids({})?.slice(0, 3), ids({ failed: "true" })]).toEqual([failed, failed]);
  expect(ids({ run: "20260101000000abcde", index: "1" })).toEqual(["sweep_20260101000000abcde.1.1"]);
});

test("an active run is outdated only in the fields that the job has changed since", () => {
  const { store, job } = setUp("jobs", []);
  const run = { jobId: "big", cause: {} };
  const work = { instances: 1, mem: 32, maxLaunchDelay: undefined };
  store({
    "job/big": { id: "big", dependencies: [], schedules: [], run: { ...work, maxLaunchDelay: 3_600 } },
    "run/r1": { ...run, id: "r1", createdAt: 1, work: { ...work, mem: 99_000 } },
    "run/r2": { ...run, id: "r2", createdAt: 2, work },
  });
  expect(job("big")?.history.map(({ outdatedFields }) => outdatedFields)).toEqual([[], ["mem"]]);
});

test("a stopped run does not count as failed", () => {
  const { store, job } = setUp("jobs", []);
  const run = { jobId: "once", work: { instances: 1 }, cause: {}, isSubmission: true };
  store({
    "job/sweep": { id: "sweep", dependencies: [], schedules: [], run: run.work },
    "progress/sweep": { schedules: {}, met: [], successCount: 0, failureCount: 3, stoppedCount: 2 },
    "run/r1": { ...run, id: "r1", end: { outcome: "stopped", at: 1 } },
    "run/r2": { ...run, id: "r2", end: { outcome: "failed", at: 1 } },
  });
  expect([job("sweep"), job("once")]).toMatchObject([{ failed: 1 }, { failed: 1 }]);
});
