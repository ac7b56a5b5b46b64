// The agent's metrics, read over HTTP before and after activity.
import { expect, test } from "vitest";
import type { ExecutorStream } from "../../../../src/agents/agent-types.ts";
import { startAgentHttp } from "../../../../src/agents/http/server.ts";
import { uuidBytes } from "../../../../src/agents/supervisor/statuses.ts";
import type { ExecutorCall, TaskState } from "../../../../src/contract/types.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import { call, sendRequest } from "../../api/support/client.ts";
import { executorInfo, FRAMEWORK, Rig, runInExecutor } from "../rig/rig.ts";

const SILENT: ExecutorStream = { id: "stream-1", send: () => undefined, close: () => undefined };
const FROM = { framework_id: { value: FRAMEWORK }, executor_id: { value: "exec-1" } };

test("reports tasks, resource usage and message counts in both formats", async () => {
  const rig = new Rig();
  const agent = await rig.startAgent();
  const options = {
    agent,
    version: "0.1.0",
    logger: silentLogger,
    host: "127.0.0.1",
    port: 0,
    workDirectory: "/tmp",
  };
  const http = await startAgentHttp(options);
  const read = async (path: string) => (await sendRequest(http.port, { path })).text;
  const snapshot = async () => JSON.parse(await read("/metrics/snapshot?timeout=5secs"));
  const sendCall = (call: Partial<ExecutorCall>) =>
    agent.executors.call({ ...FROM, ...call } as ExecutorCall, null);
  const update = (state: TaskState, last: number) => {
    const uuid = uuidBytes(`00000000-0000-4000-8000-00000000000${last}`);
    return sendCall({
      type: "UPDATE",
      update: { status: { task_id: { value: "t1" }, state, source: "SOURCE_EXECUTOR", uuid } },
    });
  };
  try {
    expect(await snapshot()).toMatchObject({
      "slave/registered": 1,
      "slave/tasks_staging": 0,
      "slave/cpus_used": 0,
    });
    await rig.run(runInExecutor("t1", executorInfo("exec-1")));
    await agent.executors.call({ ...FROM, type: "SUBSCRIBE", subscribe: {} }, SILENT);
    const [before, used] = [await snapshot(), await read("/metrics")];
    expect(before).toMatchObject({
      "slave/tasks_staging": 1,
      "slave/executors_running": 1,
      "slave/frameworks_active": 1,
    });
    expect(before["slave/cpus_used"]).toBeGreaterThan(0);
    expect(used).toContain(`\ntepui_agent_cpus{kind="used"} ${before["slave/cpus_used"]}\n`);
    expect(used).toContain('\ntepui_agent_tasks{state="staging"} 1\n');
    expect(used).toMatch(/\ntepui_disk_free_bytes [1-9]\d+\n/);

    await update("TASK_FINISHED", 1);
    await update("TASK_RUNNING", 2);
    await sendCall({ type: "MESSAGE", message: { data: new Uint8Array(1) } });
    const data = new Uint8Array(1);
    rig.master.send({ kind: "framework-message", frameworkId: FRAMEWORK, executorId: "nobody", data });
    await rig.clock.advance(20);
    expect(await snapshot()).toMatchObject({
      "slave/tasks_staging": 0,
      "slave/tasks_finished": 1,
      "slave/valid_status_updates": before["slave/valid_status_updates"] + 1,
      "slave/invalid_status_updates": 1,
      "slave/valid_framework_messages": 1,
      "slave/invalid_framework_messages": 1,
    });
    expect(await read("/metrics")).toContain('\ntepui_agent_tasks_ended_total{state="finished"} 1\n');
    expect((await sendRequest(http.port, { path: "/metrics/snapshot?timeout=soon" })).status).toBe(400);
    await call(http.port, "/api/v1", { type: "GET_HEALTH" });
    const timed = 'tepui_call_duration_seconds_count{api="operator",call="GET_HEALTH"} 1\n';
    expect(await read("/metrics")).toContain(timed);
  } finally {
    await http.close();
  }
});
