// Views of the cluster and its log show that tasks have secrets, but never their values.
import { expect, test } from "vitest";
import { executorInfoOf } from "../../../../src/agents/views/executor-info.ts";
import { toTask } from "../../../../src/agents/views/tasks.ts";
import { executorView, taskBasics } from "../../../../src/api/operator/views.ts";
import { encodedTaskInfo } from "../../../../src/contract/codec/encoded.ts";
import type { CommandInfo, ContainerInfo, TaskInfo } from "../../../../src/contract/types.ts";
import { plainJson } from "../../../../src/host/format/plain-json.ts";
import { asId } from "../../../../src/kernel/ids.ts";

const secret = { type: "VALUE", value: { data: Buffer.from("open sesame") } } as const;
const command: CommandInfo = {
  value: "run",
  environment: { variables: [{ name: "KEY", type: "SECRET", secret }] },
};
const container: ContainerInfo = {
  type: "MESOS",
  volumes: [{ container_path: "key", mode: "RO", source: { type: "SECRET", secret } }],
};
const info: TaskInfo = {
  name: "t",
  task_id: { value: "t" },
  agent_id: { value: "a" },
  command,
  container,
  health_check: { type: "COMMAND", command },
};
const ids = { id: asId("t"), executorId: null, agentId: asId("a"), resources: [], role: "*" };

test.each([
  ["a task", () => taskBasics({ ...ids, wire: encodedTaskInfo(info) } as never, asId("f"), asId("t"))],
  [
    "an executor",
    () =>
      executorView({ ...ids, wire: { executor_id: { value: "e" }, command, container } } as never, asId("f")),
  ],
  ["a task of an agent", () => toTask({ info, statuses: [], updates: [] } as never, "a")],
  [
    "an executor of an agent",
    () => executorInfoOf({ executor: { executor_id: { value: "e" }, command, container } } as never, []),
  ],
  ["an event in JSON", () => JSON.parse(JSON.stringify({ ...ids, wire: encodedTaskInfo(info) }, plainJson))],
  ["an event with an executor", () => JSON.parse(JSON.stringify({ ...ids, wire: info }, plainJson))],
])("%s", (_, show) => {
  const text = JSON.stringify(show());
  expect(text).toContain('"secret":{"type":"VALUE"');
  // Checks both base64 and JSON's array of numbers.
  expect(text).not.toContain(Buffer.from("open sesame").toString("base64"));
  expect(text).not.toMatch(/111,("1":)?112,/);
});
