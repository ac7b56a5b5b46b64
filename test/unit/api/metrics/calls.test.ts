// Calls, agent removals and terminal task states are counted under Mesos' metric names.
import { expect, it } from "vitest";
import { call, type Json, type RecordStream, sendRequest, subscribe } from "../support/client.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { type Fixture, startApi } from "../support/fixture.ts";

const INFO = {
  user: "root",
  name: "f",
  failover_timeout: 1_000,
  capabilities: [{ type: "PARTITION_AWARE" }],
};

async function snapshot({ port }: Fixture): Promise<Record<string, number>> {
  return JSON.parse((await sendRequest(port, { path: "/metrics/snapshot" })).text);
}

interface Running {
  readonly fixture: Fixture;
  readonly agent: FakeAgent;
  readonly agentId: string;
  readonly stream: RecordStream;
  send(body: object): Promise<void>;
}

async function withTasks(...taskIds: readonly string[]): Promise<Running> {
  const fixture = await startApi();
  const agent = new FakeAgent(fixture.port);
  agent.register();
  const { agentId } = await agent.nextOf("registered");
  const stream = await subscribe(fixture.port, INFO);
  const { framework_id } = (await stream.nextOf("SUBSCRIBED")).subscribed;
  const headers = { "Mesos-Stream-Id": stream.streamId() };
  const send = async (body: object) => {
    const { status, text } = await call(
      fixture.port,
      "/api/v1/scheduler",
      { framework_id, ...body },
      headers,
    );
    expect([status, text]).toEqual([202, ""]);
  };
  const [offer] = (await stream.nextOf("OFFERS")).offers.offers;
  const resources = [{ name: "cpus", type: "SCALAR", scalar: { value: 0.1 } }];
  const task_infos = taskIds.map((id) => ({
    name: id,
    task_id: { value: id },
    agent_id: offer.agent_id,
    resources,
    command: { value: "true" },
  }));
  const operations = [{ type: "LAUNCH", launch: { task_infos } }];
  await send({
    type: "ACCEPT",
    accept: { offer_ids: [offer.id], operations, filters: { refuse_seconds: 600 } },
  });
  return { fixture, agent, agentId, stream, send };
}

it("counts the calls of frameworks", async () => {
  const { fixture, agent, agentId, stream, send } = await withTasks("t1");
  const agent_id = { value: agentId };
  const executor_id = { value: "e" };
  await send({ type: "KILL", kill: { task_id: { value: "t1" } } });
  await send({ type: "RECONCILE", reconcile: { tasks: [] } });
  await send({ type: "SUPPRESS" });
  await send({ type: "REVIVE" });
  await send({ type: "REQUEST", request: { requests: [] } });
  await send({ type: "MESSAGE", message: { agent_id, executor_id, data: "aGk=" } });
  await send({ type: "DECLINE", decline: { offer_ids: [] } });
  expect(await snapshot(fixture)).toMatchObject({
    "master/messages_register_framework": 1,
    "master/messages_launch_tasks": 1,
    "master/messages_kill_task": 1,
    "master/messages_reconcile_tasks": 1,
    "master/messages_suppress_offers": 1,
    "master/messages_revive_offers": 1,
    "master/messages_resource_request": 1,
    "master/messages_framework_to_executor": 1,
    "master/messages_decline_offers": 1,
    "master/messages_unregister_framework": 0,
  });
  const timed = (await sendRequest(fixture.port, { path: "/metrics" })).text;
  expect(timed).toContain('\ntepui_call_duration_seconds_count{api="scheduler",call="KILL"} 1\n');
  expect(timed).not.toContain('call="SUBSCRIBE"');
  await send({ type: "TEARDOWN" });
  expect(await snapshot(fixture)).toMatchObject({
    "master/messages_unregister_framework": 1,
    "master/frameworks_active": 0,
    "master/tasks_killed": 1,
  });
  agent.close();
  stream.close();
});

it("counts an agent that is deactivated, reconnects in time, and is marked gone with its tasks", async () => {
  const { fixture, agent, agentId, stream } = await withTasks("t1", "t2");
  const sendCall = async (type: string) => {
    const agent_id = { value: agentId };
    const response: Json = await call(fixture.port, "/api/v1", { type, [type.toLowerCase()]: { agent_id } });
    expect([response.status, response.text]).toEqual([200, ""]);
  };
  await sendCall("DEACTIVATE_AGENT");
  expect(await snapshot(fixture)).toMatchObject({
    "master/slaves_active": 0,
    "master/slaves_connected": 1,
    "master/slaves_inactive": 1,
    "master/slaves_disconnected": 0,
  });
  agent.close();
  await expect.poll(() => snapshot(fixture)).toMatchObject({ "master/slaves_disconnected": 1 });
  const again = new FakeAgent(fixture.port);
  again.register(agentId);
  await again.nextOf("registered");
  expect(await snapshot(fixture)).toMatchObject({
    "master/slave_registrations": 1,
    "master/slave_reregistrations": 1,
    "master/messages_reregister_slave": 1,
    "master/slave_unreachable_scheduled": 1,
    "master/slave_unreachable_canceled": 1,
    "master/slave_unreachable_completed": 0,
  });
  await sendCall("MARK_AGENT_GONE");
  expect(await snapshot(fixture)).toMatchObject({
    "master/slaves_connected": 0,
    "master/slave_removals": 1,
    "master/tasks_gone_by_operator": 2,
    "master/task_gone_by_operator/source_master/reason_slave_removed_by_operator": 2,
  });
  again.close();
  stream.close();
});
