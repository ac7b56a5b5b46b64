// The SDK against a scripted master: leader discovery, resubscription and the handling of responses.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import { Framework, FrameworkError, type Offer, taskInfo } from "../../../../src/frameworks/sdk/index.ts";
import { CALLS_AT_ONCE_MAX } from "../../../../src/frameworks/sdk/limits.ts";
import { ScriptedMaster } from "./scripted-master.ts";

const masters: ScriptedMaster[] = [];
const frameworks: Framework[] = [];

afterEach(async () => {
  for (const framework of frameworks.splice(0)) await framework.stop();
  for (const master of masters.splice(0)) await master.close();
});

async function newMaster(): Promise<ScriptedMaster> {
  const master = await new ScriptedMaster().start();
  masters.push(master);
  return master;
}

function createFramework(...addresses: string[]): Framework {
  const framework = new Framework({ masters: addresses, name: "test" });
  frameworks.push(framework);
  return framework;
}

async function subscribed(): Promise<{ master: ScriptedMaster; framework: Framework }> {
  const master = await newMaster();
  const framework = createFramework(master.address);
  await framework.start();
  return { master, framework };
}

const status = {
  task_id: { value: "t" },
  state: "TASK_RUNNING",
  agent_id: { value: "a" },
  uuid: "AAAAAAAAAAAAAAAAAAAAAA==",
} as const;

/** The event in its wire format. */
const update = JSON.stringify({ type: "UPDATE", update: { status } });

test("follows a redirect to the leader", async () => {
  const [follower, leader] = [await newMaster(), await newMaster()];
  follower.redirectTo = leader.address;
  const framework = createFramework(follower.address);
  await framework.start();
  expect(framework.leader()).toBe(leader.address);
  expect(framework.id()).toBe("f-1");
});

test("skips masters that do not respond", async () => {
  const closed = await newMaster();
  const address = closed.address;
  await closed.close();
  const leader = await newMaster();
  const framework = createFramework(address, leader.address);
  await framework.start();
  expect(framework.leader()).toBe(leader.address);
});

test("backs off when two masters redirect to each other", async () => {
  const [one, other] = [await newMaster(), await newMaster()];
  one.redirectTo = other.address;
  other.redirectTo = one.address;
  const framework = createFramework(one.address);
  const start = framework.start();
  await one.until(() => one.calls.length >= 3);
  one.redirectTo = null;
  await start;
  expect(framework.leader()).toBe(one.address);
});

test("retries a subscription that exceeded the principal's rate limit", async () => {
  const master = await newMaster();
  master.rejectWith = { status: 429, text: "rate limit" };
  const framework = createFramework(master.address).on("attempt", () => {
    master.rejectWith = null;
  });
  await framework.start();
  expect(master.ofType("SUBSCRIBE")).toHaveLength(2);
});

test("reports a broken stream and resubscribes with the same framework id", async () => {
  const { master, framework } = await subscribed();
  const broken: string[] = [];
  framework.on("disconnected", ({ reason }) => void broken.push(reason));
  master.breakStream();
  await master.until(() => master.subscribedAs.length === 2);
  expect(master.subscribedAs).toEqual([undefined, "f-1"]);
  expect(broken).toHaveLength(1);
});

test("closes a stream after three missed heartbeats", async () => {
  const master = await newMaster();
  master.heartbeatSeconds = 0.02;
  const framework = createFramework(master.address);
  const broken: string[] = [];
  framework.on("disconnected", ({ reason }) => void broken.push(reason));
  await framework.start();
  await master.until(() => master.subscribedAs.length >= 2);
  expect(broken[0]).toBe("no heartbeat");
});

test("resubscribes after an invalid event", async () => {
  const { master } = await subscribed();
  master.sendRecord('{"type": 7}');
  await master.until(() => master.subscribedAs.length === 2);
  master.sendRecord("[");
  await master.until(() => master.subscribedAs.length === 3);
});

test("rejects start() and does not retry when the subscription is rejected", async () => {
  const master = await newMaster();
  master.rejectWith = { status: 403, text: "forbidden" };
  const framework = createFramework(master.address);
  await expect(framework.start()).rejects.toMatchObject({
    code: "refused",
    status: 403,
    message: "forbidden",
  });
  await expect(framework.revive()).rejects.toMatchObject({ code: "stopped" });
  expect(master.calls).toHaveLength(1);
});

test.each([
  ["Framework has been removed", "framework-removed"],
  ["Framework failed over", "failed-over"],
  ["Framework is not authorized", undefined],
])("the ERROR event '%s' has the reason %s", async (message, reason) => {
  const { master, framework } = await subscribed();
  const fatal = new Promise((resolve) => framework.on("fatal", resolve).on("error", () => undefined));
  master.sendEvent({ type: "ERROR", error: { message } });
  expect(await fatal).toMatchObject({ code: "fatal", reason, message });
});

test("an ERROR event ends the framework", async () => {
  const { master, framework } = await subscribed();
  const error = new Promise<Error>((resolve) => void framework.on("error", resolve));
  master.sendEvent({ type: "ERROR", error: { message: "Framework failed over" } });
  expect(await error).toMatchObject({ code: "fatal", message: "Framework failed over" });
  await expect(framework.revive()).rejects.toMatchObject({ code: "stopped" });
  expect(master.subscribedAs).toHaveLength(1);
});

test("acknowledges an update after its handlers finish, and not if one throws", async () => {
  const { master, framework } = await subscribed();
  const order: string[] = [];
  let fails = true;
  const errors: Error[] = [];
  framework.on("error", (error) => void errors.push(error));
  framework.on("update", async () => {
    await new Promise((resolve) => setImmediate(resolve));
    if (fails) throw new Error("handler failed");
    order.push("handled");
  });
  master.respond = ({ type }) => {
    if (type === "ACKNOWLEDGE") order.push("acknowledged");
    return { status: 202 };
  };
  master.sendRecord(update);
  await waitFor(() => errors.length === 1);
  fails = false;
  master.sendRecord(update);
  await master.until(() => master.ofType("ACKNOWLEDGE").length === 1);
  expect(order).toEqual(["handled", "acknowledged"]);
  expect(master.ofType("ACKNOWLEDGE")[0]?.acknowledge).toMatchObject({ task_id: { value: "t" } });
});

test("declines offers if there is no handler", async () => {
  const { master } = await subscribed();
  master.sendRecord(
    JSON.stringify({
      type: "OFFERS",
      offers: {
        offers: [
          {
            id: { value: "o" },
            framework_id: { value: "f-1" },
            agent_id: { value: "a" },
            hostname: "h",
          },
        ],
      },
    }),
  );
  await master.until(() => master.ofType("DECLINE").length === 1);
  expect(master.ofType("DECLINE")[0]?.decline?.offer_ids).toEqual([{ value: "o" }]);
});

test("keeps the stream after a rejected call, and resubscribes after a call with an unknown outcome", async () => {
  const { master, framework } = await subscribed();
  master.respond = () => ({ status: 400, text: "bad" });
  await expect(framework.revive()).rejects.toMatchObject({ code: "refused", message: "bad" });
  master.respond = () => ({ status: 501, text: "not supported" });
  await expect(framework.revive()).rejects.toMatchObject({ code: "refused" });
  expect(master.subscribedAs).toHaveLength(1);
  const uncertain = [
    { response: { status: 503 }, code: "connection-lost" },
    { response: "disconnect", code: "connection-lost" },
    { response: { status: 307 }, code: "not-connected" },
    { response: { status: 403, text: "Framework is not subscribed" }, code: "not-connected" },
  ] as const;
  for (const [i, { response, code }] of uncertain.entries()) {
    master.respond = () => response;
    const again = new Promise<void>((resolve) => void framework.on("subscribed", () => resolve()));
    await expect(framework.revive()).rejects.toMatchObject({ code });
    await again;
    expect(master.subscribedAs).toHaveLength(i + 2);
  }
});

test("accepts a grace period as a number or a bigint", async () => {
  const { master, framework } = await subscribed();
  const offer: Offer = {
    id: { value: "o" },
    framework_id: { value: "f-1" },
    agent_id: { value: "a" },
    hostname: "h",
  };
  const task = taskInfo("t", { id: "t", cpus: 1, mem: 32, command: "true", killGraceSeconds: 3 }, offer);
  const same = { ...task, kill_policy: { grace_period: { nanoseconds: 3_000_000_000 } } };
  await framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: [task, same] } }]);
  await framework.kill("t", 3);
  await framework.kill("t", { grace_period: { nanoseconds: 3_000_000_000 } });
  const policy = { grace_period: { nanoseconds: 3_000_000_000 } };
  expect(master.calls.slice(-3)).toMatchObject([
    {
      accept: {
        operations: [{ launch: { task_infos: [{ kill_policy: policy }, { kill_policy: policy }] } }],
      },
    },
    { kill: { kill_policy: policy } },
    { kill: { kill_policy: policy } },
  ]);
});

test("instanceof recognizes errors from another copy of the SDK, and distinguishes subclasses", async () => {
  const again = "../../../../src/frameworks/sdk/errors.ts?again";
  const other = (await import(again)) as { readonly FrameworkError: typeof FrameworkError };
  class Subclass extends FrameworkError {}
  expect(other.FrameworkError).not.toBe(FrameworkError);
  expect(new other.FrameworkError("refused", "no")).toBeInstanceOf(FrameworkError);
  expect(new Error("no")).not.toBeInstanceOf(FrameworkError);
  expect(new FrameworkError("refused", "no")).not.toBeInstanceOf(Subclass);
  expect(new Subclass("refused", "no")).toBeInstanceOf(Subclass);
});

test("reports a call on a replaced stream as having no effect", async () => {
  const { master, framework } = await subscribed();
  master.respond = () => ({
    status: 400,
    text: "The stream ID 's0' included in this request didn't match the stream ID currently associated with framework ID f-1",
  });
  await expect(framework.revive()).rejects.toMatchObject({ code: "not-connected" });
});

test("does not send a call that was still queued when the stream broke", async () => {
  const { master, framework } = await subscribed();
  master.respond = () => "disconnect";
  const calls = Array.from({ length: CALLS_AT_ONCE_MAX + 1 }, () => framework.reconcile());
  const settled = await Promise.allSettled(calls);
  expect(settled.at(-1)).toMatchObject({ status: "rejected", reason: { code: "not-connected" } });
  expect(master.ofType("RECONCILE").length).toBeLessThanOrEqual(CALLS_AT_ONCE_MAX);
});

test.each([
  ["SUPPRESS", (framework: Framework) => framework.suppress()],
  ["DECLINE", (framework: Framework) => framework.decline([{ id: { value: "o" } } as Offer], 300)],
])(
  "a REVIVE does not overtake the %s before it, and a new subscription waits for neither",
  async (older, call) => {
    const { master, framework } = await subscribed();
    master.respond = ({ type }) => (type === older ? "hang" : { status: 202 });
    const calls = Promise.allSettled([call(framework), framework.revive()]);
    await framework.reconcile();
    expect(master.ofType(older)).toHaveLength(1);
    expect(master.ofType("REVIVE")).toHaveLength(0);
    const again = new Promise<void>((resolve) => void framework.on("subscribed", () => resolve()));
    master.breakStream();
    await again;
    await framework.revive();
    expect(master.ofType("REVIVE")).toHaveLength(1);
    await framework.stop();
    await calls;
  },
);

test.each([
  ["RECONCILE", (framework: Framework, taskId: string) => framework.reconcile([taskId])],
  ["KILL", (framework: Framework, taskId: string) => framework.kill(taskId)],
])("a %s waits for the ACCEPT of its task, and for no other", async (type, call) => {
  const { master, framework } = await subscribed();
  master.respond = (received) => (received.type === "ACCEPT" ? "hang" : { status: 202 });
  const task = { name: "t", task_id: { value: "t" }, agent_id: { value: "a" } };
  const launch = { type: "LAUNCH", launch: { task_infos: [task] } } as const;
  const accepted = framework.accept([{ id: { value: "o" } } as Offer], [launch]);
  const held = call(framework, "t");
  await master.until(() => master.ofType("ACCEPT").length === 1);
  await call(framework, "other");
  expect(master.ofType(type)).toHaveLength(1);
  master.acceptHangingCalls();
  await Promise.all([accepted, held]);
  expect(master.ofType(type)).toHaveLength(2);
});

test("a REVIVE that waited through a resubscription does not undo a later SUPPRESS", async () => {
  const { master, framework } = await subscribed();
  master.respond = ({ type }) => (type === "DECLINE" ? "hang" : { status: 202 });
  const calls = Promise.allSettled([
    framework.decline([{ id: { value: "o" } } as Offer]),
    framework.revive(),
  ]);
  await master.until(() => master.ofType("DECLINE").length === 1);
  const again = new Promise<void>((resolve) => void framework.on("subscribed", () => resolve()));
  master.breakStream();
  await again;
  await framework.suppress();
  master.acceptHangingCalls();
  expect((await calls)[1]).toMatchObject({ status: "rejected", reason: { code: "not-connected" } });
  expect(master.calls.at(-1)?.type).toBe("SUPPRESS");
});

test("stop() while no master responds rejects start() and ends the retries", async () => {
  const master = await newMaster();
  master.rejectWith = { status: 503, text: "No leader elected" };
  const framework = createFramework(master.address);
  const start = framework.start();
  const failed = expect(start).rejects.toMatchObject({ code: "stopped" });
  await master.until(() => master.calls.length >= 2);
  await framework.stop();
  await failed;
  await expect(framework.start()).rejects.toThrow("already been started");
  await expect(framework.revive()).rejects.toBeInstanceOf(FrameworkError);
});

test("sends TEARDOWN before closing the stream", async () => {
  const { master, framework } = await subscribed();
  await framework.stop({ teardown: true });
  expect(master.ofType("TEARDOWN")).toHaveLength(1);
});

async function waitFor(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 1));
}

test("throws an uncaught exception for an error without a handler", async () => {
  const program = `
    import { Framework } from ${JSON.stringify(join(import.meta.dirname, "../../../../src/frameworks/sdk/index.ts"))};
    const framework = new Framework({ masters: process.argv[1], name: "throws" });
    framework.on("subscribed", () => { throw new Error("handler failed"); });
    await framework.start();
  `;
  const master = await new ScriptedMaster().start();
  const child = spawn(process.execPath, ["--input-type=module", "-e", program, master.address]);
  let errors = "";
  child.stderr.on("data", (bytes) => {
    errors += bytes;
  });
  const [code] = await once(child, "exit");
  await master.close();
  expect(code).toBe(1);
  expect(errors).toContain("Error: handler failed");
});

test("accepts one or several master addresses, and rejects an empty or invalid list", () => {
  const create = (masters: string | string[]) => () => new Framework({ masters, name: "f" });
  expect(create("localhost")).not.toThrow();
  expect(create(" 10.0.0.1:5050, 10.0.0.2 ,")).not.toThrow();
  expect(create([])).toThrow('"masters" is empty');
  expect(create(" ")).toThrow('"masters" is empty');
  expect(create(["10.0.0.1:port"])).toThrow("10.0.0.1:port");
});

test("reports failed attempts with their reason", async () => {
  const closed = await new ScriptedMaster().start();
  const address = closed.address;
  await closed.close();
  const framework = new Framework({ masters: address, name: "f" });
  const attempt = new Promise<{ master: string; reason: string }>((resolve) =>
    framework.on("attempt", resolve),
  );
  const started = framework.start().catch(({ code }) => code);
  expect(await attempt).toMatchObject({ master: address, reason: expect.stringContaining("ECONNREFUSED") });
  await framework.stop();
  expect(await started).toBe("stopped");
});

test("persists the framework id in a file until a teardown", async () => {
  const master = await new ScriptedMaster().start();
  const idFile = join(await mkdtemp(join(tmpdir(), "tepui-id-")), "id");
  const options = { masters: master.address, name: "f", idFile };
  const first = new Framework(options);
  await first.start();
  await first.stop();
  const second = new Framework(options);
  await second.start();
  expect(master.subscribedAs).toEqual([undefined, first.id()]);
  await second.stop({ teardown: true });
  await expect(readFile(idFile)).rejects.toThrow("ENOENT");
  await master.close();
});

test("repeats a teardown that was lost in a master failover", async () => {
  const { master, framework } = await subscribed();
  let calls = 0;
  master.respond = ({ type }) => (type === "TEARDOWN" && ++calls === 1 ? "disconnect" : { status: 202 });
  await framework.stop({ teardown: true });
  expect(calls).toBe(2);
  expect(master.subscribedAs).toHaveLength(2);
});

test("does not report the framework's removal as an error during its own teardown", async () => {
  const { master, framework } = await subscribed();
  const errors: Error[] = [];
  framework.on("error", (error) => void errors.push(error));
  master.respond = ({ type }) => {
    if (type === "TEARDOWN")
      master.sendEvent({ type: "ERROR", error: { message: "Framework has been removed" } });
    return { status: 202 };
  };
  await framework.stop({ teardown: true });
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(errors).toEqual([]);
});
