// The tasks whose output `tepui service logs` prints.
import { expect, test } from "vitest";
import { tasksFromState } from "../../../../src/cli/client/tasks.ts";
import { instancesOf } from "../../../../src/cli/commands/service/logs.ts";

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
