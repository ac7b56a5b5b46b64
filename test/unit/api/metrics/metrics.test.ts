// Each metric is read before and after the action that should change it.
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { call, type Json, type RecordStream, sendRequest, subscribe } from "../support/client.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { type Fixture, startApi } from "../support/fixture.ts";

const INFO = {
  user: "root",
  name: "a b/c",
  failover_timeout: 1_000,
  roles: ["dev"],
  capabilities: [{ type: "MULTI_ROLE" }],
};
const UUID = Uint8Array.from([1, 2, 3, 4, 5, 6, 0x47, 8, 0x89, 10, 11, 12, 13, 14, 15, 16]);

async function snapshot({ port }: Fixture): Promise<Record<string, number>> {
  return JSON.parse((await sendRequest(port, { path: "/metrics/snapshot" })).text);
}

async function prometheusText({ port }: Fixture): Promise<string> {
  const response = await sendRequest(port, { path: "/metrics" });
  expect(response.headers["content-type"]).toBe("text/plain; version=0.0.4; charset=utf-8");
  return response.text;
}

function sendCall(fixture: Fixture, stream: RecordStream, framework_id: Json, body: object): Promise<Json> {
  const headers = { "Mesos-Stream-Id": stream.streamId() };
  return call(fixture.port, "/api/v1/scheduler", { framework_id, ...body }, headers);
}

function launch(offer: Json, taskId: string) {
  const task = {
    name: taskId,
    task_id: { value: taskId },
    agent_id: offer.agent_id,
    resources: [
      { name: "cpus", type: "SCALAR", scalar: { value: 0.5 } },
      { name: "mem", type: "SCALAR", scalar: { value: 32 } },
    ],
    command: { shell: true, value: "true" },
  };
  const operations = [{ type: "LAUNCH", launch: { task_infos: [task] } }];
  return { type: "ACCEPT", accept: { offer_ids: [offer.id], operations, filters: { refuse_seconds: 600 } } };
}

it("tracks agents, offers, tasks and frameworks in both formats", async () => {
  const fixture = await startApi();
  expect(await snapshot(fixture)).toMatchObject({ "master/elected": 1, "master/slaves_active": 0 });
  const agent = new FakeAgent(fixture.port);
  agent.register();
  const { agentId } = await agent.nextOf("registered");
  const stream = await subscribe(fixture.port, INFO);
  const { framework_id } = (await stream.nextOf("SUBSCRIBED")).subscribed;
  const [offer] = (await stream.nextOf("OFFERS")).offers.offers;
  const own = `master/frameworks/a%20b%2Fc/${framework_id.value}`;
  expect(await snapshot(fixture)).toMatchObject({
    "master/slaves_active": 1,
    "master/slaves_connected": 1,
    "master/slave_registrations": 1,
    "master/messages_register_slave": 1,
    "master/cpus_total": 2,
    "master/cpus_used": 0,
    "master/mem_total": 4096,
    "master/frameworks_active": 1,
    "master/messages_register_framework": 1,
    "master/outstanding_offers": 1,
    "allocator/mesos/resources/cpus/total": 2,
    "allocator/mesos/resources/cpus/offered_or_allocated": 2,
    "allocator/mesos/roles/dev/shares/dominant": 1,
    [`${own}/subscribed`]: 1,
    [`${own}/offers/sent`]: 1,
    [`${own}/roles/dev/suppressed`]: 0,
  });

  await sendCall(fixture, stream, framework_id, launch(offer, "t1"));
  expect(await snapshot(fixture)).toMatchObject({
    "master/tasks_staging": 1,
    "master/cpus_used": 0.5,
    "master/cpus_percent": 0.25,
    "master/mem_used": 32,
    "master/outstanding_offers": 0,
    "master/messages_launch_tasks": 1,
    "allocator/mesos/offer_filters/roles/dev/active": 1,
    [`${own}/calls`]: 1,
    [`${own}/calls/accept`]: 1,
    [`${own}/offers/accepted`]: 1,
    [`${own}/tasks/active/task_staging`]: 1,
  });
  fixture.clock.advance(5_000);
  const waiting = await prometheusText(fixture);
  expect(waiting).toContain('\ntepui_tasks{state="staging"} 1\n');
  expect(waiting).toContain("\ntepui_task_start_wait_seconds 5\n");
  expect(waiting).toContain('\ntepui_cluster_memory_bytes{kind="used"} 33554432\n');
  expect(waiting).toContain(
    `\ntepui_framework_tasks{framework="${framework_id.value}",name="a b/c",state="staging"} 1\n`,
  );
  expect(waiting).toContain('\ntepui_role_cpus{role="dev",kind="held"} 0.5\n');

  agent.status(framework_id.value, "t1", agentId, "TASK_FAILED", UUID);
  await stream.nextOf("UPDATE");
  const acknowledge = {
    agent_id: offer.agent_id,
    task_id: { value: "t1" },
    uuid: Buffer.from(UUID).toString("base64"),
  };
  for (const _ of [1, 2]) await sendCall(fixture, stream, framework_id, { type: "ACKNOWLEDGE", acknowledge });
  expect(await snapshot(fixture)).toMatchObject({
    "master/tasks_staging": 0,
    "master/tasks_failed": 1,
    "master/cpus_used": 0,
    "master/valid_status_updates": 1,
    "master/messages_status_update_acknowledgement": 2,
    "master/valid_status_update_acknowledgements": 1,
    "master/invalid_status_update_acknowledgements": 1,
    [`${own}/tasks/terminal/task_failed`]: 1,
  });

  agent.close();
  stream.close();
  await expect
    .poll(() => snapshot(fixture))
    .toMatchObject({
      "master/slaves_active": 0,
      "master/slaves_disconnected": 1,
      "master/slaves_inactive": 1,
      "master/slave_unreachable_scheduled": 1,
      "master/frameworks_active": 0,
      "master/frameworks_disconnected": 1,
    });
  fixture.clock.advance(75_000);
  fixture.master.expire();
  expect(await snapshot(fixture)).toMatchObject({
    "master/slaves_unreachable": 1,
    "master/slave_unreachable_completed": 1,
    "master/slave_removals": 1,
    "master/slave_removals/reason_unhealthy": 1,
    "master/cpus_total": 0,
    "master/uptime_secs": 80,
  });
});

it("reports a role's quota and its allocation", async () => {
  const fixture = await startApi();
  const limits = { cpus: { value: 3 } };
  const update_quota = {
    force: true,
    quota_configs: [{ role: "dev", limits, guarantees: { cpus: { value: 1.5 } } }],
  };
  const set = await call(fixture.port, "/api/v1", { type: "UPDATE_QUOTA", update_quota });
  expect([set.status, set.text]).toEqual([200, ""]);
  expect(await snapshot(fixture)).toMatchObject({
    "allocator/mesos/quota/roles/dev/resources/cpus/guarantee": 1.5,
    "allocator/mesos/quota/roles/dev/resources/cpus/limit": 3,
    "allocator/mesos/quota/roles/dev/resources/cpus/offered_or_allocated": 0,
  });
  const text = await prometheusText(fixture);
  expect(text).toContain('\ntepui_role_cpus{role="dev",kind="guaranteed"} 1.5\n');
  expect(text).toContain('\ntepui_role_cpus{role="dev",kind="limit"} 3\n');
  expect(text).not.toContain('tepui_role_gpus{role="dev",kind="limit"}');
});

it("is served by a follower, with or without a leader", async () => {
  const fixture = await startApi();
  for (const leader of ["m2", null]) {
    fixture.master.loseLeadership(leader as Parameters<typeof fixture.master.loseLeadership>[0]);
    expect(await snapshot(fixture)).toMatchObject({ "master/elected": 0, "master/slaves_active": 0 });
    const text = await prometheusText(fixture);
    expect(text).toContain("\ntepui_master_leading 0\n");
    expect(text).toContain(`\ntepui_raft_leader_known ${leader === null ? 0 : 1}\n`);
  }
});

it("accepts any duration as the timeout and rejects other values", async () => {
  const { port } = await startApi();
  for (const timeout of ["5secs", "100ms", "1.5mins"]) {
    expect((await sendRequest(port, { path: `/metrics/snapshot?timeout=${timeout}` })).status).toBe(200);
  }
  const rejected = await sendRequest(port, { path: "/metrics/snapshot?timeout=soon" });
  expect([rejected.status, rejected.text]).toEqual([
    400,
    "Invalid timeout 'soon': expecting a number and a unit, such as 5secs.\n",
  ]);
});

it("returns the same values for GET_METRICS", async () => {
  const fixture = await startApi();
  const response = await call(fixture.port, "/api/v1", { type: "GET_METRICS", get_metrics: {} });
  const { metrics } = JSON.parse(response.text).get_metrics;
  expect(metrics).toContainEqual({ name: "master/elected", value: 1 });
  expect(metrics.map(({ name }: Json) => name)).toEqual(Object.keys(await snapshot(fixture)));
});

/** The metrics that docs/reference/mesos-compatibility.md lists as omitted. */
const OMITTED = [
  /^master\/operations\/|^master\/\w+_operation_status_updates?$|\/F\/operations/,
  /^frameworks\/|\/consumed$/,
  /\/F\/(calls\/(request|teardown)|events\/(error|heartbeat))$/,
  /\/source_slave\/|\/task_unknown$/,
  /^master\/(http_cache_hits|messages_update_slave)$|^allocator\/event_queue_dispatches$/,
  // LocalMaster has no log. The end-to-end monitoring test covers these.
  /^registrar\//,
];

it("has every metric recorded from Mesos, except those documented as omitted", async () => {
  const file = new URL("../../../recorded/legacy/metrics-snapshot.json", import.meta.url);
  const recorded = Object.keys(JSON.parse(readFileSync(file, "utf8")).response.body);
  const fixture = await startApi();
  const stream = await subscribe(fixture.port, INFO);
  await stream.nextOf("SUBSCRIBED");
  const served = new Set(Object.keys(await snapshot(fixture)).map(withPlaceholders));
  const missing = [...new Set(recorded.map(withPlaceholders))].filter((name) => !served.has(name));
  expect(missing.filter((name) => !OMITTED.some((pattern) => pattern.test(name)))).toEqual([]);
  for (const pattern of OMITTED)
    expect(
      missing.some((name) => pattern.test(name)),
      String(pattern),
    ).toBe(true);
  stream.close();
});

/** Replaces the names of frameworks and roles with placeholders. */
function withPlaceholders(name: string): string {
  return name
    .replace(/^master\/frameworks\/[^/]+\/[^/]+/, "master/frameworks/F")
    .replace(/\/roles\/.+\/(suppressed|active|shares\/dominant)$/, "/roles/R/$1");
}
