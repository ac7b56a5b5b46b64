// The executor client against a scripted agent.
import { expect, test } from "vitest";
import { validateExecutorCall } from "../../../../src/agents/supervisor/executor-call-validation.ts";
import { Executor } from "../../../../src/frameworks/sdk/index.ts";
import { ScriptedAgent } from "./scripted-agent.ts";

async function start(variables: Record<string, string> = { MESOS_RECOVERY_TIMEOUT: "1mins" }) {
  const agent = new ScriptedAgent();
  const executor = new Executor(agent.options(variables));
  const shutdowns: string[] = [];
  executor.on("shutdown", ({ reason }) => void shutdowns.push(reason)).start();
  await agent.clock.advance(0);
  return { agent, executor, shutdowns };
}

test("names a missing environment variable", () => {
  expect(() => new Executor({ environment: {} })).toThrow("MESOS_AGENT_ENDPOINT is not set");
});

test("sends valid updates in order, with its token", async () => {
  const { agent, executor } = await start({ MESOS_EXECUTOR_AUTHENTICATION_TOKEN: "token" });
  await Promise.all([
    executor.update("a", "TASK_RUNNING"),
    executor.update("a", "TASK_FAILED", { message: "why" }),
  ]);
  expect(agent.updates()).toEqual(["a TASK_RUNNING", "a TASK_FAILED why"]);
  expect(agent.calls.map(validateExecutorCall)).toEqual([null, null, null]);
  expect([...agent.authorizations]).toEqual(["Bearer token"]);
});

test("resubscribes with only the unacknowledged tasks and updates", async () => {
  const { agent, executor } = await start();
  for (const id of ["known", "new"]) agent.launch(id);
  await executor.update("known", "TASK_RUNNING");
  agent.acknowledges = false;
  const sent = executor.update("new", "TASK_RUNNING");
  await agent.clock.advance(0);
  agent.crash();
  const unsent = executor.update("new", "TASK_FINISHED");
  expect(await executor.message("lost")).toBe(false);
  await agent.clock.advance(30_000);
  [agent.isDown, agent.acknowledges] = [false, true];
  await agent.clock.advance(500);
  await Promise.all([sent, unsent]);

  const { unacknowledged_tasks = [], unacknowledged_updates = [] } = agent.calls.at(-1)?.subscribe ?? {};
  expect(unacknowledged_tasks.map(({ name }) => name)).toEqual(["new"]);
  expect(unacknowledged_updates.map(({ status }) => status.state)).toEqual(["TASK_RUNNING", "TASK_FINISHED"]);
});

test("an invalid update is rejected and does not block the next", async () => {
  const { agent, executor } = await start();
  agent.errorStatus = 400;
  await expect(executor.update("a", "TASK_RUNNING")).rejects.toMatchObject({ code: "refused" });
  agent.errorStatus = undefined;
  await executor.update("a", "TASK_FAILED");
});

test("shuts down when the recovery timeout expires, and at once without checkpointing", async () => {
  const [patient, impatient] = [await start(), await start({})];
  for (const { agent } of [patient, impatient]) agent.crash();
  await patient.agent.clock.advance(59_000);
  expect([patient.shutdowns.length, impatient.shutdowns.length]).toEqual([0, 1]);
  await patient.agent.clock.advance(2_000);
  expect(patient.shutdowns).toEqual(["the agent is unreachable: connection refused"]);
});

test("shuts down if the restarted agent does not know it", async () => {
  const { agent, shutdowns } = await start();
  agent.crash();
  [agent.isDown, agent.errorStatus] = [false, 503];
  await agent.clock.advance(1_000);
  expect(shutdowns).toEqual([]);
  agent.errorStatus = 400;
  await agent.clock.advance(1_000);
  expect(shutdowns).toEqual([expect.stringContaining("400")]);
});
