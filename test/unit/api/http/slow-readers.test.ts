// A client that stops reading is disconnected and reported to the cluster, without affecting other clients.
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { expect, it } from "vitest";
import {
  type AgentId,
  asId,
  asWallMillis,
  type ExecutorId,
  type FrameworkId,
  type TaskId,
} from "../../../../src/kernel/ids.ts";
import { masterStatus } from "../../../../src/state/statuses.ts";
import { RecordStream, subscribe } from "../support/client.ts";
import { type Fixture, startApi } from "../support/fixture.ts";

const INFO = { user: "root", name: "slow", failover_timeout: 100 };
const UNKNOWN_FRAMEWORK = asId<FrameworkId>("nobody");
const CHUNK = new Uint8Array(256 * 1024);

function flood({ master }: Fixture, frameworkId: FrameworkId, times: number): void {
  const event = {
    kind: "message",
    agentId: asId<AgentId>("a"),
    executorId: asId<ExecutorId>("e"),
    data: CHUNK,
  } as const;
  for (let i = 0; i < times; i++) master.effect({ to: "framework", frameworkId, event });
}

it("disconnects a framework that stops reading, and no other", async () => {
  const fixture = await startApi({ streamUnsentBytesMax: 1024 * 1024 });
  const slow = await subscribe(fixture.port, INFO);
  const slowId = (await slow.nextOf("SUBSCRIBED")).subscribed.framework_id.value;
  const quick = await subscribe(fixture.port, INFO);
  const quickId = (await quick.nextOf("SUBSCRIBED")).subscribed.framework_id.value;
  slow.pause();
  for (let i = 0; i < 100 && !isDisconnected(fixture, slowId); i++) {
    flood(fixture, slowId, 1);
    flood(fixture, quickId, 1);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  expect(isDisconnected(fixture, slowId)).toBe(true);
  expect(isDisconnected(fixture, quickId)).toBe(false);
  expect(fixture.logs.some(({ fields }) => fields.reason === "reader too slow")).toBe(true);
  quick.close();
  slow.close();
});

it("a stream's initial state may exceed the limit of unsent bytes", async () => {
  const fixture = await startApi({ streamUnsentBytesMax: 10_000 });
  const framework = await subscribe(fixture.port, { user: "root", name: "x".repeat(1_000_000) });
  await framework.next();
  const stream = await RecordStream.open(fixture.port, {
    method: "POST",
    path: "/api/v1",
    headers: { "Content-Type": "application/json" },
    body: '{"type":"SUBSCRIBE"}',
  });
  expect((await stream.next()).type).toBe("SUBSCRIBED");
  expect((await stream.next()).type).toBe("HEARTBEAT");
  framework.close();
  stream.close();
});

it("the response to RECONCILE may exceed the limit of unsent bytes", async () => {
  const fixture = await startApi({ streamUnsentBytesMax: 10_000 });
  const framework = await subscribe(fixture.port, INFO);
  const frameworkId = (await framework.nextOf("SUBSCRIBED")).subscribed.framework_id.value;
  for (let i = 0; i < 1_000; i++) {
    const taskId = asId<TaskId>(`task-${i}`);
    const fields = {
      taskId,
      agentId: null,
      state: "TASK_RUNNING",
      reason: "RECONCILIATION",
      message: "",
    } as const;
    const status = masterStatus(fields, asWallMillis(0));
    const event = { kind: "update", status, taskId, agentId: null, reconciled: true } as const;
    fixture.master.effect({ to: "framework", frameworkId, event });
  }
  for (let i = 0; i < 1_000; i++) {
    const { update } = await framework.nextOf("UPDATE");
    expect(update.status.task_id.value).toBe(`task-${i}`);
  }
  expect(isDisconnected(fixture, frameworkId)).toBe(false);
  framework.close();
});

it("at the shared limit, the client stalled longest is disconnected first and a warning is logged", async () => {
  const fixture = await startApi({ streamUnsentBytesMax: 1 << 30, allUnsentBytesMax: 1024 * 1024 });
  const [slow, later, quick] = [
    await subscribe(fixture.port, INFO),
    await subscribe(fixture.port, INFO),
    await subscribe(fixture.port, INFO),
  ];
  const ids: FrameworkId[] = [];
  for (const each of [slow, later, quick])
    ids.push((await each.nextOf("SUBSCRIBED")).subscribed.framework_id.value);
  const [slowId = UNKNOWN_FRAMEWORK, laterId = UNKNOWN_FRAMEWORK, quickId = UNKNOWN_FRAMEWORK] = ids;
  slow.pause();
  for (let i = 0; i < 200 && !isDisconnected(fixture, slowId); i++) {
    flood(fixture, slowId, 1);
    flood(fixture, laterId, 1);
    flood(fixture, quickId, 1);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  expect([slowId, laterId, quickId].map((id) => isDisconnected(fixture, id))).toEqual([true, false, false]);
  const warning = fixture.logs.find(({ event }) => event.startsWith("disconnected the slowest reader"));
  expect(warning?.fields).toMatchObject({ description: "scheduler event stream" });
  for (const each of [slow, later, quick]) each.close();
});

it("a long response is streamed to a slow client and arrives complete", async () => {
  const fixture = await startApi();
  const info = { user: "root", name: "x".repeat(1_000_000) };
  const frameworks = await Promise.all(Array.from({ length: 8 }, () => subscribe(fixture.port, info)));
  for (const framework of frameworks) await framework.next();
  const [host, headers] = ["127.0.0.1", { "Content-Type": "application/json" }];
  const pending = request({ host, port: fixture.port, method: "POST", path: "/api/v1", headers });
  pending.end('{"type":"GET_FRAMEWORKS"}');
  const [response] = (await once(pending, "response")) as [IncomingMessage];
  let text = "";
  for await (const piece of response) {
    text += String(piece);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(text.length).toBe(Number(response.headers["content-length"]));
  expect(JSON.parse(text).get_frameworks.frameworks.length).toBe(frameworks.length);
  for (const framework of frameworks) framework.close();
});

function isDisconnected({ master }: Fixture, frameworkId: string): boolean {
  return master.commands.some(
    (command) => command.kind === "disconnect-framework" && command.frameworkId === frameworkId,
  );
}
