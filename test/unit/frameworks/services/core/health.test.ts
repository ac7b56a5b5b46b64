// The health records and events that check results produce.
import { expect, test } from "vitest";
import { eventsOf, failOver, instancesOf, SECOND, sendStatus, taskIdsOf, web, webPod } from "./scenario.ts";
import { World } from "./world.ts";

async function launched(specs: ReturnType<typeof web>) {
  const world = new World();
  await world.change(specs);
  await world.clock.advance(SECOND);
  const [taskId = ""] = taskIdsOf(world);
  const report = (
    isHealthy: boolean,
    overrides: { check?: number; cause?: string; shouldKill?: boolean } = {},
  ) =>
    world.runUntilSettled(
      world.services.handle({ kind: "health", taskId, check: 0, isHealthy, ...overrides }),
    );
  return { world, taskId, report, health: () => instancesOf(world)[0]?.tasks._app?.health };
}

const HTTP = { protocol: "HTTP" } as const;

test("counts consecutive failures, and emits an event only when the health changes", async () => {
  const { world, report, health } = await launched(web({ healthChecks: [HTTP] }));
  const firstSuccess = world.clock.wallMs();
  await report(true);
  await report(false, { cause: "timeout" });
  await report(false);
  expect(health()).toMatchObject({ isHealthy: false, consecutiveFailures: 2, lastFailureCause: "timeout" });
  const lastSuccess = world.clock.wallMs();
  await report(true);
  failOver(world);
  expect(health()).toMatchObject({ isHealthy: true, consecutiveFailures: 0, firstSuccess, lastSuccess });
  expect(eventsOf(world, "health_status_changed_event")).toMatchObject([
    { alive: true },
    { alive: false },
    { alive: true },
  ]);
  expect(eventsOf(world, "failed_health_check_event")).toHaveLength(2);
});

test("reports the check with the most failures", async () => {
  const { report, health } = await launched(web({ healthChecks: [HTTP, HTTP] }));
  await report(true);
  await report(false, { check: 1, cause: "second" });
  expect(health()).toMatchObject({ isHealthy: false, lastFailureCause: "second" });
});

test("counts each failure that the agent reports, but not its repetition by reconciliation", async () => {
  const { world, taskId, health } = await launched(web({ healthChecks: [{ protocol: "MESOS_TCP" }] }));
  await sendStatus(world, taskId, "TASK_RUNNING", { healthy: true });
  await sendStatus(world, taskId, "TASK_RUNNING", { healthy: false, reason: "REASON_RECONCILIATION" });
  await sendStatus(world, taskId, "TASK_RUNNING", { healthy: false });
  await sendStatus(world, taskId, "TASK_RUNNING", { healthy: false, reason: "REASON_RECONCILIATION" });
  await sendStatus(world, taskId, "TASK_RUNNING");
  expect(health()?.consecutiveFailures).toBe(2);
  expect(eventsOf(world, "instance_health_changed_event")).toMatchObject([
    { healthy: true },
    { healthy: false },
  ]);
});

test("the kill of an unhealthy instance is reported with its agent and cause", async () => {
  const { world, taskId, report } = await launched(web({ healthChecks: [HTTP] }));
  await report(false, { cause: "timeout", shouldKill: true });
  await report(false, { cause: "late", shouldKill: true });
  expect(eventsOf(world, "unhealthy_instance_kill_event")).toMatchObject([
    { taskId, reason: "timeout", host: "host-a0", slaveId: "a0" },
  ]);
  expect(world.services.state().lastFailures.get("/web")).toMatchObject({ message: "timeout" });
});

test("a kill by the agent is recorded with the message of the failed check", async () => {
  const { world, taskId } = await launched(web({ healthChecks: [{ protocol: "MESOS_TCP" }] }));
  await sendStatus(world, taskId, "TASK_KILLING", { healthy: false, message: "connection refused" });
  await sendStatus(world, taskId, "TASK_KILLED", { healthy: false, message: "terminated" });
  expect(world.services.state().lastFailures.get("/web")).toMatchObject({ message: "connection refused" });
});

test("ignores results for an unknown task", async () => {
  const { world } = await launched(web());
  const before = instancesOf(world);
  await world.runUntilSettled(world.services.handle({ kind: "readiness", taskId: "other", isReady: true }));
  await world.runUntilSettled(
    world.services.handle({ kind: "health", taskId: "other", check: 0, isHealthy: false }),
  );
  expect(instancesOf(world)).toEqual(before);
});

test("a pod's deployment waits only for the containers that have a health check", async () => {
  const resources = { cpus: 0.1, mem: 32 };
  const exec = { command: { shell: "./serve" } };
  const containers = [
    { name: "checked", exec, resources, healthCheck: { exec } },
    { name: "sidecar", exec, resources },
  ];
  const { world, taskId } = await launched(webPod({ containers }));
  expect(world.services.state().deployments.size).toBe(1);
  await sendStatus(world, taskId, "TASK_RUNNING", { healthy: true });
  expect(world.services.state().deployments.size).toBe(0);
});
