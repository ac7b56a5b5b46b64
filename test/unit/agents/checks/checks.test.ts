// The checks that the agent runs, as frameworks observe them.
import { expect, test } from "vitest";
import type { CheckInfo, HealthCheck, TaskInfo } from "../../../../src/contract/types.ts";
import {
  commandTask,
  executorInfo,
  FRAMEWORK,
  framework,
  Rig,
  runCommand,
  runInExecutor,
} from "../rig/rig.ts";

const HEALTH = "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED";
const CHECK = "REASON_TASK_CHECK_STATUS_UPDATED";

const http: HealthCheck = { type: "HTTP", http: { port: 80, path: "/health" }, delay_seconds: 0 };
const command = (value: string): HealthCheck => ({ type: "COMMAND", command: { value }, delay_seconds: 0 });
const every = (seconds: number) => ({ interval_seconds: seconds, grace_period_seconds: 0 });

async function rigWith(overrides: Partial<TaskInfo>, script = "run") {
  const rig = new Rig();
  const agent = await rig.startAgent();
  await rig.run(runCommand("a", script, overrides));
  return { rig, agent };
}

/** Summarizes the check-related updates, without duplicates. */
function checkUpdates(rig: Rig, taskId = "a"): readonly string[] {
  const updates = new Map(rig.master.statuses(taskId).map((status) => [String(status.uuid), status]));
  return [...updates.values()].map(({ state, healthy, reason }) => {
    const why = reason === HEALTH ? "H" : reason === CHECK ? "C" : "";
    const health = healthy === undefined ? "" : healthy ? "+" : "-";
    return `${state?.replace("TASK_", "")}${why}${health}`;
  });
}

test("reports a healthy task once", async () => {
  const { rig } = await rigWith({ health_check: { ...http, ...every(10) } });
  await rig.clock.advance(60_000);
  expect(checkUpdates(rig)).toEqual(["STARTING", "RUNNING", "RUNNINGH+"]);
});

test("reports each failure and kills the task after three in a row", async () => {
  const { rig } = await rigWith({ health_check: { ...http, ...every(10) } });
  await rig.clock.advance(5_000);
  rig.probe = async () => 500;
  await rig.clock.advance(60_000);
  expect(checkUpdates(rig)).toEqual([
    "STARTING",
    "RUNNING",
    "RUNNINGH+",
    "RUNNINGH-",
    "RUNNINGH-",
    "RUNNINGH-",
    "KILLED-",
  ]);
  expect(rig.master.statuses("a").at(-2)?.message).toBe("Health check failed (3 of 3): HTTP status 500");
});

test("does not report failures in the grace period", async () => {
  const rig = new Rig();
  await rig.startAgent();
  rig.probe = async () => {
    throw new Error("refused");
  };
  const health_check = { ...http, interval_seconds: 1, grace_period_seconds: 30, consecutive_failures: 2 };
  await rig.run(runCommand("a", "run", { health_check }));
  await rig.clock.advance(25_000);
  expect(checkUpdates(rig)).toEqual(["STARTING", "RUNNING"]);
  rig.probe = async () => 200;
  await rig.clock.advance(2_000);
  rig.probe = async () => 404;
  await rig.clock.advance(1_000);
  expect(checkUpdates(rig).slice(2)).toEqual(["RUNNINGH+", "RUNNINGH-"]);
});

test("runs a command check in the task's container and kills it on timeout", async () => {
  const { rig, agent } = await rigWith({
    health_check: { ...command("run"), ...every(10), timeout_seconds: 5, consecutive_failures: 2 },
  });
  await rig.clock.advance(100);
  const [task, check] = rig.machine.launched;
  expect(check).toMatchObject({ inside: task?.id, argv: ["/bin/sh", "-c", "run"] });
  expect(rig.machine.running()).toHaveLength(2);
  await rig.clock.advance(5_000);
  expect(rig.machine.running()).toHaveLength(1);
  expect(agent.status().containers).toBe(1);
  expect(rig.master.statuses("a").at(-1)).toMatchObject({
    healthy: false,
    message: "Health check failed (1 of 2): no result after 5 s",
  });
  await rig.clock.advance(20_000);
  expect(checkUpdates(rig).slice(2)).toEqual(["RUNNINGH-", "RUNNINGH-", "KILLED-"]);
});

test("counts a missing program as a failure, but not an unavailable runtime", async () => {
  const failing = (code: string) => ({ health_check: { ...command(`fail:${code}`), ...every(10) } });
  const { rig } = await rigWith(failing("command-not-found"));
  await rig.clock.advance(5_000);
  expect(checkUpdates(rig).at(-1)).toBe("RUNNINGH-");
  await rig.run(runCommand("b", "run", failing("unavailable")));
  await rig.clock.advance(100_000);
  expect(checkUpdates(rig, "b")).toEqual(["STARTING", "RUNNING"]);
});

test("reports a general check when its result changes, with the current health", async () => {
  const check: CheckInfo = { type: "HTTP", http: { port: 80 }, delay_seconds: 1, interval_seconds: 1 };
  const { rig } = await rigWith({ check, health_check: { ...command("exit:0"), ...every(60) } });
  const last = () => rig.master.statuses("a").at(-1);
  expect(rig.master.statuses("a")[0]?.check_status).toEqual({ type: "HTTP", http: {} });
  await rig.clock.advance(3_000);
  expect(last()).toMatchObject({
    reason: CHECK,
    healthy: true,
    check_status: { type: "HTTP", http: { status_code: 200 } },
  });
  rig.probe = async () => 503;
  await rig.clock.advance(3_000);
  expect(last()?.check_status).toEqual({ type: "HTTP", http: { status_code: 503 } });
  rig.probe = async () => {
    throw new Error("refused");
  };
  await rig.clock.advance(3_000);
  expect(last()?.check_status).toEqual({ type: "HTTP", http: {} });
  expect(checkUpdates(rig).slice(2)).toEqual(["RUNNINGH+", "RUNNINGC+", "RUNNINGC+", "RUNNINGC+"]);
});

test("reports no results for a task that is being killed", async () => {
  const { rig } = await rigWith({ health_check: { ...http, ...every(1) } }, "stubborn");
  await rig.clock.advance(100);
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "a" });
  await rig.clock.advance(10);
  rig.probe = async () => 500;
  await rig.clock.advance(10_000);
  expect(checkUpdates(rig)).toEqual(["STARTING", "RUNNING", "RUNNINGH+", "KILLED"]);
});

test("resumes checks after an agent restart, without duplicate reports or failures for the downtime", async () => {
  const check: CheckInfo = { type: "TCP", tcp: { port: 80 }, delay_seconds: 0, interval_seconds: 10 };
  const { rig } = await rigWith({ check, health_check: { ...http, ...every(10) } });
  await rig.clock.advance(5_000);
  const before = checkUpdates(rig);
  expect(before).toHaveLength(4);
  rig.kill();
  await rig.clock.advance(300_000);
  await rig.startAgent();
  await rig.clock.advance(60_000);
  expect(checkUpdates(rig)).toEqual(before);
  rig.probe = async () => 0;
  await rig.clock.advance(12_000);
  expect([...checkUpdates(rig).slice(before.length)].sort()).toEqual(["RUNNINGC-", "RUNNINGH-"]);
});

test("cleans up a check that was running when the agent crashed", async () => {
  const { rig } = await rigWith({ health_check: { ...command("run"), ...every(60) } });
  await rig.clock.advance(100);
  expect(rig.machine.running()).toHaveLength(2);
  const agent = await rig.startAgent();
  await rig.clock.advance(1_000);
  expect(rig.machine.running()).toHaveLength(1);
  expect(agent.status().containers).toBe(1);
});

test("probes a task with its own network at its address, or from inside the namespace", async () => {
  const probes: string[] = [];
  const rig = new Rig();
  await rig.startAgent();
  rig.probe = async ({ kind, host, port }, namespace = "") => {
    probes.push(`${kind} ${namespace}${host}:${port}`);
    return host === "10.1.0.3" ? 0 : 200;
  };
  const container = { type: "MESOS", network_infos: [{ name: "web" }] } as const;
  const tcp: HealthCheck = { type: "TCP", tcp: { port: 81, protocol: "IPv6" }, delay_seconds: 0 };
  await rig.run(runCommand("a", "run", { health_check: http }));
  await rig.run(runCommand("b", "run", { health_check: tcp }));
  await rig.run(runCommand("c", "run", { health_check: http, container }));
  await rig.run(runCommand("d", "run", { health_check: http, container }));
  await rig.clock.advance(100);
  const [, , , loopbackOnly] = rig.machine.launched;
  expect(probes).toEqual([
    "http 127.0.0.1:80",
    "tcp ::1:81",
    "tcp 10.1.0.2:80",
    "http 10.1.0.2:80",
    "tcp 10.1.0.3:80",
    `http /networks/${loopbackOnly?.id}127.0.0.1:80`,
  ]);
  expect(checkUpdates(rig, "d").at(-1)).toBe("RUNNINGH+");
});

test("checks tasks in pods and kills the group of an unhealthy task", async () => {
  const { command: _none, ...pod } = executorInfo("pod", { type: "DEFAULT" });
  const rig = new Rig();
  await rig.startAgent();
  const health_check = { ...command("exit:1"), ...every(1) };
  const tasks = [commandTask("a", "run", { health_check }), commandTask("b", "run")];
  rig.master.send({ kind: "run-group", framework, executor: pod, tasks });
  await rig.clock.advance(10_000);
  expect(checkUpdates(rig, "a").at(-1)).toBe("KILLED-");
  expect(checkUpdates(rig, "b").at(-1)).toBe("KILLED");
});

test("leaves checks to a custom executor", async () => {
  const rig = new Rig();
  await rig.startAgent();
  const frame = runInExecutor("a", executorInfo("e"));
  await rig.run({ ...frame, task: { ...frame.task, health_check: { type: "HTTP" } } });
  expect(rig.machine.running()).toHaveLength(1);
  expect(checkUpdates(rig)).toEqual([]);
});

test.each<readonly [string, Partial<TaskInfo>]>([
  ["health check: a health check must specify 'type'", { health_check: { command: { value: "true" } } }],
  [
    "health check: Expecting 'command' to be set for COMMAND health check",
    { health_check: { type: "COMMAND" } },
  ],
  ["health check: its command has no 'value'", { health_check: command("") }],
  [
    "health check: The path 'x' of HTTP health check must start with '/'",
    { health_check: { type: "HTTP", http: { port: 80, path: "x" } } },
  ],
  [
    "health check: Unsupported HTTP health check scheme: 'ftp'",
    { health_check: { type: "HTTP", http: { port: 80, scheme: "ftp" } } },
  ],
  ["health check: invalid port 70000", { health_check: { type: "TCP", tcp: { port: 70_000 } } }],
  ["check: Expecting 'delay_seconds' to be non-negative", { check: { type: "TCP", delay_seconds: -1 } }],
  [
    "check: Expecting 'interval_seconds' to be non-negative",
    { check: { type: "TCP", interval_seconds: Number.NaN } },
  ],
])("rejects an invalid check: %s", async (error, overrides) => {
  const { rig } = await rigWith(overrides);
  expect(rig.master.statuses("a")[0]).toMatchObject({
    state: "TASK_ERROR",
    reason: "REASON_TASK_INVALID",
    message: `The task cannot be started: Task uses invalid ${error}`,
  });
});
