// Runs the task commands against a stub master and agent with one Kubernetes node and one pod.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
import { isPodTask } from "../../../../../src/cli/client/pod-tasks.ts";
import { tasksFromState } from "../../../../../src/cli/client/tasks.ts";
import { attachCommand } from "../../../../../src/cli/commands/task/attach.ts";
import { cpCommand } from "../../../../../src/cli/commands/task/cp.ts";
import { execCommand } from "../../../../../src/cli/commands/task/exec.ts";
import { logsCommand } from "../../../../../src/cli/commands/task/logs.ts";
import { stopCommand } from "../../../../../src/cli/commands/task/stop.ts";
import { computeUsage } from "../../../../../src/cli/commands/task/top.ts";
import { captureOutput } from "../../../../../src/cli/output/terminal.ts";
import { newId, POD_TASK_PREFIX } from "../../../../../src/frameworks/kubernetes/core/task-info.ts";
import type { Random } from "../../../../../src/kernel/ports.ts";

const POD_ID = newId(`${POD_TASK_PREFIX}0b1f6c1e-58a4-4d0c-9d55-3f6a1c2e7b90`, { uint32: () => 7 } as Random);

function clusterState(address: string) {
  const state = "TASK_RUNNING";
  const statuses = [{ state, timestamp: 1, container_status: { container_id: { value: "c" } } }];
  const common = { executor_id: "node.1", slave_id: "a", state, resources: {}, statuses };
  const tasks = [
    { ...common, id: "node.1", name: "node" },
    { ...common, id: POD_ID, name: "default/writer" },
  ];
  return {
    slaves: [{ id: "a", hostname: "one", pid: `slave(1)@${address}` }],
    frameworks: [{ id: "f", name: "dev", tasks, unreachable_tasks: [], completed_tasks: [] }],
    completed_frameworks: [],
  };
}

async function run(command: Command, args: readonly string[]) {
  const agentCalls: string[] = [];
  const server = createServer(async (request, response) => {
    if (request.url === "/tepui/v1/status") response.end(JSON.stringify({ ready: true, members: [] }));
    else if (request.url === "/state") response.end(JSON.stringify(clusterState(request.headers.host ?? "")));
    else {
      agentCalls.push(await text(request));
      response.end();
    }
  }).listen(0, "127.0.0.1");
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => {
    server.close();
    stderr.mockRestore();
    process.exitCode = undefined;
  });
  await once(server, "listening");
  const master = ["--master", `127.0.0.1:${(server.address() as AddressInfo).port}`];
  const stdout = await captureOutput(
    async () => void (await command.parseAsync([...master, ...args], { from: "user" })),
  );
  return { agentCalls, output: stdout + stderr.mock.calls.map(([chunk]) => chunk).join("") };
}

test.each(["default/writer", POD_ID])("stop %s fails without calling the agent", async (name) => {
  const { agentCalls, output } = await run(stopCommand(), [name]);
  expect(output).toContain("use kubectl delete pod -n default writer");
  expect(agentCalls).toEqual([]);
  expect(process.exitCode).toBe(1);
});

test("stop names the other tasks that end with the executor", async () => {
  const { agentCalls, output } = await run(stopCommand(), ["node"]);
  expect(agentCalls).toHaveLength(2);
  expect(output).toContain("node.1: also stopped the other tasks of its executor: default/writer");
});

test.each([
  ["kubectl logs -n default writer", logsCommand, ["default/writer"]],
  ["kubectl exec -n default writer -- COMMAND", execCommand, ["default/writer", "ls"]],
  ["kubectl attach -n default writer", attachCommand, ["default/writer"]],
  ["kubectl cp -n default writer:PATH LOCAL_PATH", cpCommand, ["default/writer:data", "-"]],
])("refuses a pod's task and names %s", async (kubectl, command, args) => {
  await expect(run(command(), args)).rejects.toThrow(`default/writer is a Kubernetes pod; use ${kubectl}`);
});

test("top shows a node's usage only for the node's task", () => {
  const statistics = new Map([["c", { timestamp: 1, mem_rss_bytes: 100 }]]);
  const usage = computeUsage({ statistics }, { statistics, tasks: tasksFromState(clusterState("one:5051")) });
  expect(usage.map(({ name, memoryBytes }) => [name, memoryBytes])).toEqual([
    ["node", 100],
    ["default/writer", null],
  ]);
});

test("a task of a service named pod is not a Kubernetes pod", () => {
  expect(isPodTask({ id: "pod.instance-0b1f6c1e-58a4-4d0c-9d55-3f6a1c2e7b90._app.1" })).toBe(false);
});
