// Containers that callers of the agent's API launch themselves.
import { expect, test } from "vitest";
import type { ContainerOrder } from "../../../src/agents/container-orders.ts";
import { NESTED_DEPTH_MAX } from "../../../src/agents/limits.ts";
import { FRAMEWORK, Rig, runCommand } from "./rig/rig.ts";

async function rigWithTask() {
  const rig = new Rig();
  const agent = await rig.startAgent();
  await rig.run(runCommand("a", "run"));
  const outer = agent.status().tasks[0]?.containerId ?? "";
  const order = (name: string, script: string, kind: ContainerOrder["kind"] = "nested"): ContainerOrder => ({
    path: kind === "standalone" ? [name] : [outer, name],
    kind,
    command: { value: script },
  });
  const ask = async (call: Parameters<typeof agent.containers.call>[0], ms = 50) => {
    const reply = agent.containers.call(call);
    await rig.clock.advance(ms);
    return await reply;
  };
  return { rig, agent, outer, order, ask };
}

test("one is launched in a task's container, waited for and removed", async () => {
  const { rig, order, ask, outer } = await rigWithTask();
  expect(await ask({ do: "launch", order: order("c", "exit:3:1000") })).toMatchObject({ status: 200 });
  expect(rig.machine.running()).toHaveLength(2);
  expect(await ask({ do: "launch", order: order("c", "run") })).toMatchObject({ status: 202 });
  const path = [outer, "c"];
  expect(await ask({ do: "remove", path })).toMatchObject({ status: 400 });
  expect(await ask({ do: "wait", path }, 1_500)).toMatchObject({ status: 200, exit: { waitStatus: 768 } });
  expect(await ask({ do: "wait", path })).toMatchObject({ exit: { waitStatus: 768 } });
  expect(await ask({ do: "remove", path })).toMatchObject({ status: 200 });
  expect(await ask({ do: "wait", path })).toMatchObject({ status: 404 });
});

test("what runs in a container ends with it", async () => {
  const { rig, agent, order, ask } = await rigWithTask();
  await ask({ do: "launch", order: order("c", "stubborn") });
  await ask({ do: "launch", order: order("d", "stubborn", "debug") });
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

test("a process inside has the environment of the container, and what it adds", async () => {
  const { rig, order, ask } = await rigWithTask();
  const environment = { variables: [{ name: "OWN", value: "1" }] };
  const inside = { ...order("d", "run", "debug"), command: { value: "run", environment } };
  await ask({ do: "launch", order: inside });
  const [first, second] = rig.machine.launched;
  expect(second).toMatchObject({ inside: first?.id, environment: { ...first?.environment, OWN: "1" } });
  expect(second?.agentVariables).not.toContain("OWN");
});

test("standalone containers need no offer, and live on over a restart of the agent; sessions do not", async () => {
  const { rig, order, ask } = await rigWithTask();
  await ask({ do: "launch", order: order("s", "run", "standalone") });
  await ask({ do: "launch", order: order("d", "run", "debug") });
  const agent = await rig.startAgent();
  await rig.clock.advance(100);
  expect(rig.machine.running()).toHaveLength(2);
  const killed = agent.containers.call({ do: "signal", path: ["s"], signal: "SIGKILL" });
  const waited = agent.containers.call({ do: "wait", path: ["s"] });
  await rig.clock.advance(1_000);
  expect(await killed).toMatchObject({ status: 200 });
  expect(await waited).toMatchObject({ exit: { waitStatus: 9 } });
});

test("a container that is not there, or does not run, takes no other", async () => {
  const { order, ask } = await rigWithTask();
  const lost = { ...order("c", "run"), path: ["nobody", "c"] };
  expect(await ask({ do: "launch", order: lost })).toMatchObject({ status: 400 });
  expect(await ask({ do: "launch", order: order("c", "fail:launch-failed") })).toMatchObject({ status: 400 });
  expect(await ask({ do: "signal", path: ["nobody"], signal: "SIGTERM" })).toMatchObject({ status: 404 });
});

test("what one asks for and cannot have is named", async () => {
  const { ask, order } = await rigWithTask();
  const volume = { container_path: "data", mode: "RW", source: { type: "DOCKER_VOLUME" } } as const;
  const asking = { ...order("c", "run"), container: { type: "MESOS", volumes: [volume] } as const };
  expect(await ask({ do: "launch", order: asking })).toMatchObject({
    status: 400,
    text: expect.stringContaining("DOCKER_VOLUME"),
  });
});

test("one that is removed by force ends, and is forgotten", async () => {
  const { rig, order, ask, outer } = await rigWithTask();
  await ask({ do: "launch", order: order("d", "run", "debug") });
  expect(await ask({ do: "remove", path: [outer, "d"], forced: true }, 500)).toMatchObject({ status: 200 });
  expect(rig.machine.running()).toHaveLength(1);
  expect(await ask({ do: "wait", path: [outer, "d"] })).toMatchObject({ status: 404 });
});

test("containers nest up to NESTED_DEPTH_MAX", async () => {
  const { order, ask, outer } = await rigWithTask();
  const launchAt = (depth: number) => {
    const path = [outer, ...Array.from({ length: depth - 1 }, (_, i) => `c${i}`)];
    return ask({ do: "launch", order: { ...order("c", "run"), path } });
  };
  for (let depth = 2; depth <= NESTED_DEPTH_MAX; depth++)
    expect(await launchAt(depth)).toMatchObject({ status: 200 });
  expect(await launchAt(NESTED_DEPTH_MAX + 1)).toMatchObject({
    status: 400,
    text: expect.stringContaining("(NESTED_DEPTH_MAX)"),
  });
});
