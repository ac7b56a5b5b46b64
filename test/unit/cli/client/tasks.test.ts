// The task list of `tepui ps`, task lookup by name, and the CPU usage in `tepui top`.
import { describe, expect, test } from "vitest";
import {
  type ClusterTask,
  findReachableTask,
  findTask,
  type LegacyTask,
  matchesAll,
  tasksFromState,
} from "../../../../src/cli/client/tasks.ts";
import { tasksTable } from "../../../../src/cli/commands/task/ps.ts";
import { computeUsage, servicesTable, usageTable } from "../../../../src/cli/commands/task/top.ts";

const slaves = [{ id: "S1", hostname: "host-1", pid: "slave(1)@10.0.0.7:5051" }];

function task(id: string, state: string, more: Partial<LegacyTask> = {}): LegacyTask {
  const container_status = { container_id: { value: `of-${id}` } };
  const statuses = [{ state, timestamp: 1_700_000_000, container_status }];
  return {
    id,
    name: id.replace(/-\d+$/, ""),
    executor_id: "",
    slave_id: "S1",
    state,
    resources: {},
    statuses,
    ...more,
  };
}

function cluster(...tasks: readonly LegacyTask[]): readonly ClusterTask[] {
  const framework = { id: "F", name: "jobs", tasks, unreachable_tasks: [], completed_tasks: [] };
  return tasksFromState({ slaves, frameworks: [framework], completed_frameworks: [] });
}

test("a row shows a task's agent, start time and ports", () => {
  const port_mappings = [{ host_port: 31080, container_port: 80, protocol: "TCP" }];
  const tasks = cluster(
    task("web-1", "TASK_RUNNING", { resources: { ports: "[31000-31000, 31005-31007]" } }),
    task("web-2", "TASK_RUNNING", { container: { docker: { port_mappings } } }),
  );
  expect(tasksTable(tasks)[1]).toBe(
    "web-1  /web  jobs       host-1:5051  running  2023-11-14T22:13:20Z  31000, 31005-31007",
  );
  expect(tasks[1]?.ports).toEqual(["31080->80/tcp"]);
});

test("the list has a column for GPUs if a task has some", () => {
  const [header, row] = tasksTable(cluster(task("train-1", "TASK_RUNNING", { resources: { gpus: 2 } })));
  expect(String(row).charAt(String(header).indexOf("GPUS"))).toBe("2");
});

test("the sandbox path includes the task's container, also in a pod", () => {
  const container_id = { value: "inner", parent: { value: "pod" } };
  const statuses = [{ state: "TASK_RUNNING", timestamp: 1_800_000_000, container_status: { container_id } }];
  const [inPod, alone, waiting] = cluster(
    task("a", "TASK_RUNNING", { executor_id: "e", statuses }),
    task("b", "TASK_RUNNING"),
    task("c", "TASK_STAGING", { statuses: [] }),
  );
  expect(inPod?.sandbox).toBe("/frameworks/F/executors/e/runs/pod/containers/inner");
  expect(alone?.sandbox).toBe("/frameworks/F/executors/b/runs/of-b");
  expect(waiting?.sandbox).toBe("/frameworks/F/executors/c/runs/latest");
});

test("search terms match any field of a row", () => {
  const [web = expect.fail()] = cluster(task("web-1", "TASK_RUNNING"));
  expect(matchesAll(["JOBS", "host-1", "running"], web)).toBe(true);
  expect(matchesAll(["jobs", "failed"], web)).toBe(false);
});

describe("finding a task", () => {
  const tasks = cluster(
    task("web-1", "TASK_FAILED"),
    task("web-2", "TASK_RUNNING"),
    task("db-1", "TASK_FAILED"),
    task("db-2", "TASK_FAILED"),
    task("d", "TASK_RUNNING"),
  );

  test.each([
    ["web-1", "web-1"],
    ["web", "web-2"],
    ["b-2", "web-2"],
    ["d", "d"],
  ])("resolves %s to %s", (query, id) => {
    expect(findTask(query, tasks).id).toBe(id);
  });

  test("rejects an ambiguous or unknown name", () => {
    expect(() => findTask("db", tasks)).toThrow(
      "use an ID or a unique part of one: db-1 (jobs), db-2 (jobs)",
    );
    expect(() => findTask("nope", tasks)).toThrow('task "nope" not found');
    expect(() => findTask("", tasks)).toThrow("not found");
  });

  test("after a lost machine, a name leads a session to the replacement, and stays ambiguous for a kill", () => {
    const listed = cluster(
      task("web-1", "TASK_UNREACHABLE"),
      task("web-2", "TASK_RUNNING"),
      task("db-1", "TASK_UNREACHABLE"),
      task("db-2", "TASK_FAILED"),
    );
    const found = ["web", "web-1", "db"].map((query) => findReachableTask(query, listed).id);
    expect(found).toEqual(["web-2", "web-1", "db-1"]);
    expect(() => findTask("web", listed)).toThrow("web-1 (jobs, unreachable), web-2 (jobs)");
  });
});

test("computes CPU usage between two samples and sorts by it, highest first", () => {
  const tasks = cluster(
    task("idle", "TASK_RUNNING"),
    task("busy", "TASK_RUNNING"),
    task("new", "TASK_RUNNING"),
  );
  const at = (timestamp: number, seconds: number) => ({
    timestamp,
    cpus_user_time_secs: seconds,
    mem_rss_bytes: 3 * 1024 * 1024,
    mem_limit_bytes: 32 * 1024 * 1024,
  });
  const before = {
    statistics: new Map([
      ["of-busy", at(10, 5)],
      ["of-idle", at(10, 1)],
    ]),
  };
  const now = {
    tasks,
    statistics: new Map([
      ["of-busy", at(12, 8)],
      ["of-idle", at(12, 1)],
    ]),
  };
  const usage = computeUsage(before, now);
  expect(usage.map(({ id, cpus }) => [id, cpus])).toEqual([
    ["busy", 1.5],
    ["idle", 0],
    ["new", null],
  ]);
  expect(usageTable(usage)[1]).toMatch(/150\.0% +3\.0 \/ 32\.0/);
});

test("top sums what the measured tasks of each service use and request", () => {
  const usageOf = (id: string, cpus: number | null, framework = "marathon") => ({
    ...{ id, name: id, framework, agent: "a", cpus, cpusWanted: 2, processes: 1 },
    ...{ memoryBytes: 2 ** 25, memoryWantedBytes: 2 ** 27, memoryLimitBytes: 2 ** 30 },
  });
  const job = usageOf("etl_1.0.1", 1, "jobs");
  const instances = [0.1, 0.3, null].map((cpus, at) => usageOf(`shop_web.instance-${at}`, cpus));
  expect(servicesTable([job])).toEqual([]);
  expect(servicesTable([job, ...instances]).slice(2)).toEqual([
    expect.stringMatching(/^\/shop\/web +2 +0.40 \/ 4.00 \(10%\) +64.0 \/ 256.0 \(25%\)/),
  ]);
});

test("the containers of a service's pod are listed and found under its path", () => {
  const id = "shop_pod.instance-1.sidecar.1";
  const tasks = [task(id, "TASK_RUNNING", { name: "sidecar" })];
  const framework = { id: "F", name: "marathon", tasks, unreachable_tasks: [], completed_tasks: [] };
  const listed = tasksFromState({ slaves, frameworks: [framework], completed_frameworks: [] });
  expect(tasksTable(listed)[1]).toContain("  /shop/pod (sidecar)  ");
  for (const name of ["/shop/pod", "pod.shop", "shop_pod", "sidecar"])
    expect(findTask(name, listed).id).toBe(id);
});
