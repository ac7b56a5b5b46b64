// The legacy lists of agents, frameworks and tasks: filters, pagination, order and totals.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Target } from "../../../conformance/recorded/target.ts";
import { TestFramework } from "../../../conformance/recorded/target.ts";
import { call, type Json, sendRequest } from "../support/client.ts";
import { AGENT_INFO, FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";
import { startLocalTarget } from "../support/local-target.ts";

let target: Target;
let framework: TestFramework;

beforeAll(async () => {
  target = await startLocalTarget();
  framework = await TestFramework.start(target);
  for (const id of ["one", "two", "three"]) {
    await framework.launch(id, "true");
    await framework.nextStatus("TASK_FINISHED");
  }
});

afterAll(async () => {
  await framework.tearDown();
  await target.stop();
});

async function getJson(path: string): Promise<Json> {
  const { status, text } = await sendRequest(target.port, { path });
  return status === 200 ? JSON.parse(text) : `${status} ${text}`;
}

describe("/tasks", () => {
  it.each([
    ["", ["three", "two", "one"]],
    ["?order=asc&limit=2", ["one", "two"]],
    ["?limit=1&offset=1", ["two"]],
    ["?limit=-1&offset=&order=desc", ["three", "two", "one"]],
    ["?task_id=two", ["two"]],
    ["?framework_id=nobody", []],
    ["/two", ["three", "two", "one"]],
  ])("%s", async (query, ids) => {
    const { tasks } = await getJson(`/tasks${query}`);
    expect(tasks.map(({ id }: Json) => id)).toEqual(ids);
  });

  it.each([
    ["limit=ten", "Invalid limit 'ten': expecting a whole number"],
    ["offset=1.5", "Invalid offset '1.5': expecting a whole number"],
    ["order=up", "Invalid order 'up': expecting asc or des"],
  ])("rejects %s", async (query, why) => {
    expect(await getJson(`/tasks?${query}`)).toBe(`400 ${why}`);
  });
});

it("/slaves and /frameworks filter by id", async () => {
  const { agent = "", framework: id = "" } = framework.ids();
  expect((await getJson(`/slaves?slave_id=${agent}`)).slaves.map((each: Json) => each.id)).toEqual([agent]);
  expect((await getJson("/slaves?slave_id=nobody")).slaves).toEqual([]);
  expect((await getJson(`/frameworks?framework_id=${id}`)).frameworks[0].completed_tasks).toHaveLength(3);
  expect(await getJson("/frameworks?framework_id=nobody")).toEqual({
    frameworks: [],
    completed_frameworks: [],
    unregistered_frameworks: [],
  });
});

it("/state-summary counts the tasks of agents and frameworks", async () => {
  const { slaves, frameworks } = await getJson("/state-summary");
  for (const { TASK_FINISHED, TASK_RUNNING } of [slaves[0], frameworks[0]]) {
    expect([TASK_FINISHED, TASK_RUNNING]).toEqual([3, 0]);
  }
  expect([slaves[0].framework_ids, frameworks[0].slave_ids]).toEqual([[frameworks[0].id], [slaves[0].id]]);
});

it("merges ranges and sets of the same name, regardless of reservations", async () => {
  const { port } = await startApi();
  const agent = new FakeAgent(port);
  agent.register(undefined, {
    ...AGENT_INFO,
    resources: [
      ...(AGENT_INFO.resources ?? []),
      { name: "zones", type: "SET", set: { item: ["a", "b"] } },
      { name: "zones", type: "SET", set: { item: ["c"] }, reservations: [{ type: "STATIC", role: "dev" }] },
    ],
  });
  const { agentId } = await agent.nextOf("registered");
  const ports = {
    name: "ports",
    type: "RANGES",
    ranges: { range: [{ begin: 31_005, end: 31_005 }] },
    reservations: [{ type: "DYNAMIC", role: "dev", principal: "op" }],
  };
  const reserve_resources = { agent_id: { value: agentId }, resources: [ports] };
  expect((await call(port, "/api/v1", { type: "RESERVE_RESOURCES", reserve_resources })).status).toBe(202);
  for (const path of ["/state", "/slaves", "/state-summary"]) {
    const [slave] = JSON.parse((await sendRequest(port, { path })).text).slaves;
    expect(slave.resources).toMatchObject({ ports: "[31000-32000]", zones: "{a, b, c}" });
    expect(slave.unreserved_resources.ports).toBe("[31000-31004, 31006-32000]");
    expect(slave.reserved_resources.dev).toMatchObject({ ports: "[31005-31005]", zones: "{c}" });
  }
  agent.close();
});
