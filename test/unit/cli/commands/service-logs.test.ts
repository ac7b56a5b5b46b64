// The tasks whose output `tepui service logs` prints.
import { expect, test } from "vitest";
import { tasksFromState } from "../../../../src/cli/client/tasks.ts";
import { instancesOf } from "../../../../src/cli/commands/service/logs.ts";
import { findPreviousTask } from "../../../../src/cli/commands/task/logs.ts";

function framework(name: string, ...taskIds: readonly string[]) {
  const task = { name: "", executor_id: "", slave_id: "S1", state: "TASK_RUNNING", resources: {} };
  const tasks = taskIds.map((id) => ({ ...task, id }));
  return { id: name, name, tasks, unreachable_tasks: [], completed_tasks: [] };
}

test("selects the service's own instances, and only in the services framework", () => {
  const frameworks = [
    framework("marathon", "shop_web.instance-1", "shop_db.instance-2"),
    framework("jobs", "shop_web.instance-3"),
  ];
  const tasks = tasksFromState({ slaves: [], frameworks, completed_frameworks: [] });
  expect(instancesOf("/shop/web", tasks).map(({ id }) => id)).toEqual(["shop_web.instance-1"]);
});

/** Tasks of one service, each with its state and the second at which it entered that state. */
function history(...states: readonly (readonly [state: string, timestamp: number])[]) {
  const tasks = states.map(([state, timestamp], i) => ({
    id: `web.instance-${i}`,
    name: "web",
    executor_id: "",
    slave_id: "S1",
    resources: {},
    state,
    statuses: [{ state, timestamp }],
  }));
  return tasksFromState({
    slaves: [],
    frameworks: [{ ...framework("marathon"), tasks }],
    completed_frameworks: [],
  });
}

test("includes the latest crashed instance for an hour, but not a killed one", () => {
  const tasks = history(["TASK_FAILED", 10], ["TASK_FAILED", 20], ["TASK_KILLED", 30], ["TASK_RUNNING", 40]);
  const idsAt = (nowMs: number) => instancesOf("/web", tasks, nowMs).map(({ id }) => id);
  expect(idsAt(60_000)).toEqual(["web.instance-1", "web.instance-3"]);
  expect(idsAt(4_000_000)).toEqual(["web.instance-3"]);
});

test("--previous finds the latest terminated task of a name, or the one before a terminated ID", () => {
  const tasks = history(["TASK_FAILED", 10], ["TASK_FAILED", 20]);
  expect(findPreviousTask("web", tasks).id).toBe("web.instance-1");
  expect(findPreviousTask("web.instance-1", tasks).id).toBe("web.instance-0");
  expect(() => findPreviousTask("web.instance-0", tasks)).toThrow('no previous task named "/web"');
});
