// Containers launched through the agent API.

import { expect, test } from "vitest";
import { NESTED_DEPTH_MAX, SESSION_RETENTION_MS } from "../../../../src/agents/limits.ts";
import type { ContainerLaunchRequest } from "../../../../src/agents/supervisor/container-call-types.ts";
import { taskEndOf } from "../../../../src/kernel/declarations/launch-failure.ts";
import { FRAMEWORK, Rig, runCommand } from "../rig/rig.ts";

async function rigWithTask() {
  const rig = new Rig();
  const agent = await rig.startAgent();
  await rig.run(runCommand("a", "run"));
  const outer = agent.status().tasks[0]?.containerId ?? "";
  const launchRequest = (
    name: string,
    script: string,
    kind: ContainerLaunchRequest["kind"] = "nested",
  ): ContainerLaunchRequest => ({
    path: kind === "standalone" ? [name] : [outer, name],
    kind,
    command: { value: script },
  });
  const call = async (call: Parameters<typeof agent.containers.call>[0], ms = 50) => {
    const reply = agent.containers.call(call);
    await rig.clock.advance(ms);
    return await reply;
  };
  return { rig, agent, outer, launchRequest, call };
}

test("launches, waits for and removes a container nested in a task's container", async () => {
  const { rig, launchRequest, call, outer } = await rigWithTask();
  expect(await call({ do: "launch", request: launchRequest("c", "exit:3:1000") })).toMatchObject({
    status: 200,
  });
  expect(rig.machine.running()).toHaveLength(2);
  expect(await call({ do: "launch", request: launchRequest("c", "run") })).toMatchObject({ status: 202 });
  const path = [outer, "c"];
  expect(await call({ do: "remove", path })).toMatchObject({ status: 400 });
  expect(await call({ do: "wait", path }, 1_500)).toMatchObject({ status: 200, exit: { waitStatus: 768 } });
  expect(await call({ do: "wait", path })).toMatchObject({ exit: { waitStatus: 768 } });
  expect(await call({ do: "remove", path })).toMatchObject({ status: 200 });
  expect(await call({ do: "wait", path })).toMatchObject({ status: 404 });
});

test("terminates nested containers with their parent", async () => {
  const { rig, agent, launchRequest, call } = await rigWithTask();
  await call({ do: "launch", request: launchRequest("c", "stubborn") });
  await call({ do: "launch", request: launchRequest("d", "stubborn", "debug") });
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "a" });
  await rig.clock.advance(1_000);
  expect(rig.machine.running()).toEqual([]);
  for (const status of rig.master.statuses("a")) rig.master.acknowledge(status, FRAMEWORK);
  for (let i = 0; i < 4; i++) {
    await rig.clock.advance(100);
    for (const status of rig.master.statuses("a")) rig.master.acknowledge(status, FRAMEWORK);
  }
  expect(agent.status().containers).toBe(0);
});

test("gives a nested process the parent's environment plus its own", async () => {
  const { rig, launchRequest, call } = await rigWithTask();
  const environment = { variables: [{ name: "OWN", value: "1" }] };
  const inside = { ...launchRequest("d", "run", "debug"), command: { value: "run", environment } };
  await call({ do: "launch", request: inside });
  const [first, second] = rig.machine.launched;
  expect(second).toMatchObject({ inside: first?.id, environment: { ...first?.environment, OWN: "1" } });
  expect(second?.agentVariables).not.toContain("OWN");
});

test("runs standalone containers without an offer and keeps them across an agent restart, unlike sessions", async () => {
  const { rig, launchRequest, call } = await rigWithTask();
  await call({ do: "launch", request: launchRequest("s", "run", "standalone") });
  await call({ do: "launch", request: launchRequest("d", "run", "debug") });
  const agent = await rig.startAgent();
  await rig.clock.advance(100);
  expect(rig.machine.running()).toHaveLength(2);
  const killed = agent.containers.call({ do: "signal", path: ["s"], signal: "SIGKILL" });
  const waited = agent.containers.call({ do: "wait", path: ["s"] });
  await rig.clock.advance(1_000);
  expect(await killed).toMatchObject({ status: 200 });
  expect(await waited).toMatchObject({ exit: { waitStatus: 9 } });
});

test("forgets the sessions of an earlier agent process when their clients have had time to wait for them", async () => {
  const { rig, launchRequest, call, outer } = await rigWithTask();
  await call({ do: "launch", request: launchRequest("ended", "exit:3:10", "debug") });
  await call({ do: "launch", request: launchRequest("running", "run", "debug") });
  await call({ do: "launch", request: launchRequest("nested", "exit:0:10") });
  const agent = await rig.startAgent();
  const waited = agent.containers.call({ do: "wait", path: [outer, "ended"] });
  await rig.clock.advance(1_000);
  expect(await waited).toMatchObject({ exit: { waitStatus: 768 } });
  expect(agent.status().containers).toBe(4);
  await rig.clock.advance(SESSION_RETENTION_MS);
  expect(agent.status().containers).toBe(2);
  expect((await rig.startAgent()).status().containers).toBe(2);
});

test("rejects a launch whose parent is missing or not running", async () => {
  const { launchRequest, call } = await rigWithTask();
  const lost = { ...launchRequest("c", "run"), path: ["nobody", "c"] };
  expect(await call({ do: "launch", request: lost })).toMatchObject({ status: 400 });
  expect(await call({ do: "launch", request: launchRequest("c", "fail:launch-failed") })).toMatchObject({
    status: 400,
    errorCode: "launch-failed",
  });
  expect(await call({ do: "signal", path: ["nobody"], signal: "SIGTERM" })).toMatchObject({ status: 404 });
});

test("names the unsupported features that a container requests", async () => {
  const { call, launchRequest } = await rigWithTask();
  const volume = { container_path: "data", mode: "RW", source: { type: "DOCKER_VOLUME" } } as const;
  const requesting = {
    ...launchRequest("c", "run"),
    container: { type: "MESOS", volumes: [volume] } as const,
  };
  expect(await call({ do: "launch", request: requesting })).toMatchObject({
    status: 400,
    text: expect.stringContaining("DOCKER_VOLUME"),
  });
});

test("kills and forgets a container that is removed by force", async () => {
  const { rig, launchRequest, call, outer } = await rigWithTask();
  await call({ do: "launch", request: launchRequest("d", "run", "debug") });
  expect(await call({ do: "remove", path: [outer, "d"], forced: true }, 500)).toMatchObject({ status: 200 });
  expect(rig.machine.running()).toHaveLength(1);
  expect(await call({ do: "wait", path: [outer, "d"] })).toMatchObject({ status: 404 });
});

test("containers nest up to NESTED_DEPTH_MAX", async () => {
  const { launchRequest, call, outer } = await rigWithTask();
  const launchAt = (depth: number) => {
    const path = [outer, ...Array.from({ length: depth - 1 }, (_, i) => `c${i}`)];
    return call({ do: "launch", request: { ...launchRequest("c", "run"), path } });
  };
  for (let depth = 2; depth <= NESTED_DEPTH_MAX; depth++)
    expect(await launchAt(depth)).toMatchObject({ status: 200 });
  expect(await launchAt(NESTED_DEPTH_MAX + 1)).toMatchObject({
    status: 400,
    text: expect.stringContaining("(NESTED_DEPTH_MAX)"),
  });
});

test.each([
  [{ do: "signal", signal: "SIGTERM" }, "user"],
  [{ do: "record-signal", signal: 9 }, "user"],
  [{ do: "record-signal", signal: 1 }, undefined],
] as const)("after %j, a task that ends with code 137 has the kill cause %s", async (call, cause) => {
  const rig = new Rig();
  const agent = await rig.startAgent();
  await rig.run(runCommand("a", "exit:137:5000"));
  void agent.containers.call({ ...call, path: [agent.status().tasks[0]?.containerId ?? ""] });
  for (let i = 0; i < 5; i++) {
    await rig.clock.advance(2_000);
    for (const status of rig.master.statuses("a")) rig.master.acknowledge(status, FRAMEWORK);
  }
  const { exitCode, killCause } = taskEndOf(rig.master.statuses("a").at(-1) ?? {});
  expect([exitCode, killCause]).toEqual([expect.any(Number), cause]);
});
