// The translation between a core's actions and inputs and the scheduler API, against a scripted master.
// Guards: nothing.

import { expect, it, onTestFinished, vi } from "vitest";
import { THROTTLED_RETRY_MS_MAX } from "../../../../src/contract/limits.ts";
import type {
  RunningCore,
  SchedulerAction,
  SchedulerInput,
} from "../../../../src/frameworks/runtime/core.ts";
import { Scheduler } from "../../../../src/frameworks/runtime/scheduler.ts";
import { nodeClock } from "../../../../src/host/node/clock.ts";
import { ScriptedMaster } from "../sdk/scripted-master.ts";

const until = (condition: () => boolean) => vi.waitUntil(condition, { timeout: 10_000, interval: 2 });

async function subscribed(core: Partial<RunningCore> = {}, stored?: Promise<void>) {
  const master = await new ScriptedMaster().start();
  const inputs: SchedulerInput[] = [];
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  // Each ACCEPT seems to take half of the time for which the SDK repeats a throttled call.
  const monotonicMs = () =>
    nodeClock.monotonicMs() + (master.ofType("ACCEPT").length * THROTTLED_RETRY_MS_MAX) / 2;
  const handle = async (input: SchedulerInput) => {
    inputs.push(input);
    if (input.kind === "status") await stored;
  };
  const scheduler = new Scheduler({
    settings: { name: "test", masters: master.address, platform: { clock: { ...nodeClock, monotonicMs } } },
    frameworkId: undefined,
    roles: ["eng"],
    core: { handle, stop: () => undefined, ...core },
    logger,
    onFatal: () => undefined,
    onException: (error) => void Promise.reject(error),
  });
  onTestFinished(async () => {
    await scheduler.stop();
    await master.close();
  });
  scheduler.start();
  await until(() => inputs.length > 0);
  return { master, inputs, logger, scheduler };
}

const offerIds = ["o1"];
const ids = [{ value: "o1" }];
const task = { task_id: { value: "t" } };
const taskOnAgent = { ...task, agent_id: { value: "a" } };

it.each<[SchedulerAction, object]>([
  [
    { kind: "accept", offerIds, operations: [], refuseSeconds: 7 },
    { type: "ACCEPT", accept: expect.objectContaining({ offer_ids: ids, filters: { refuse_seconds: 7 } }) },
  ],
  [
    { kind: "decline", offerIds, refuseSeconds: 9 },
    { type: "DECLINE", decline: { offer_ids: ids, filters: { refuse_seconds: 9 } } },
  ],
  [
    { kind: "accept-inverse-offers", offerIds },
    { type: "ACCEPT_INVERSE_OFFERS", accept_inverse_offers: { inverse_offer_ids: ids } },
  ],
  [
    { kind: "kill", reason: { cause: "user" }, taskId: "t", agentId: "a" },
    { type: "KILL", kill: { ...taskOnAgent, cause: "user" } },
  ],
  [
    { kind: "reconcile", tasks: [{ taskId: "t" }, { taskId: "t", agentId: "a" }] },
    { type: "RECONCILE", reconcile: { tasks: [task, taskOnAgent] } },
  ],
  [{ kind: "roles", roles: ["eng", "ops"] }, { type: "UPDATE_FRAMEWORK" }],
  [
    { kind: "revive", roles: ["eng"] },
    { type: "REVIVE", revive: { roles: ["eng"] } },
  ],
  [
    { kind: "suppress", roles: ["eng"] },
    { type: "SUPPRESS", suppress: { roles: ["eng"] } },
  ],
])("sends %j", async (action, call) => {
  const { master, scheduler } = await subscribed();
  scheduler.send(action);
  await master.until(() => master.calls.length > 1);
  expect(master.calls[1]).toEqual(expect.objectContaining(call));
});

it("passes the master's events to the core", async () => {
  const { master, inputs } = await subscribed();
  const offer = { id: { value: "o1" }, framework_id: { value: "f-1" }, agent_id: { value: "a" } };
  master.sendEvent({ type: "OFFERS", offers: { offers: [{ ...offer, hostname: "h" }] } });
  master.sendEvent({ type: "RESCIND", rescind: { offer_id: offer.id } });
  master.sendEvent({ type: "UPDATE", update: { status: { ...task, state: "TASK_RUNNING" } } });
  await until(() => inputs.length >= 4);
  master.breakStream();
  await until(() => inputs.length >= 5);
  expect(inputs.slice(0, 5)).toMatchObject([
    { kind: "subscribed", frameworkId: "f-1" },
    { kind: "offers", offers: [offer] },
    { kind: "rescinded", offerId: "o1" },
    { kind: "status", status: task },
    { kind: "disconnected" },
  ]);
});

it("acknowledges only TASK_STARTING before the core has stored it, if the core skips that state", async () => {
  let store = (): void => undefined;
  const stored = new Promise<void>((resolve) => {
    store = resolve;
  });
  const { master } = await subscribed({ skipsStarting: true }, stored);
  const acknowledged = () => master.ofType("ACKNOWLEDGE").map((call) => call.acknowledge?.task_id.value);
  for (const state of ["TASK_RUNNING", "TASK_STARTING"] as const) {
    const status = {
      ...taskOnAgent,
      task_id: { value: state },
      state,
      uuid: Buffer.alloc(16, state).toString("base64") as never,
    };
    master.sendEvent({ type: "UPDATE", update: { status } });
  }
  await until(() => acknowledged().length > 0);
  expect(acknowledged()).toEqual(["TASK_STARTING"]);
  store();
  await until(() => acknowledged().length > 1);
});

it.each([
  [{ status: 400 }, "warn", "scheduler call rejected"],
  ["disconnect", "debug", "scheduler call lost"],
] as const)("logs the response %j at the level %s", async (response, level, message) => {
  const { master, scheduler, logger } = await subscribed();
  master.respond = () => response;
  scheduler.send({ kind: "kill", reason: { cause: "user" }, taskId: "t" });
  await until(() => logger.warn.mock.calls.length + logger.debug.mock.calls.length > 0);
  expect(logger[level]).toHaveBeenCalledWith(message, { call: "kill", error: expect.any(String) });
});

it.each([
  [429, []],
  [413, [{ kind: "status", status: { ...taskOnAgent, state: "TASK_ERROR", message: "refused" } }]],
])("declines the offers of an ACCEPT that gets a %i", async (status, reported) => {
  const { master, scheduler, inputs } = await subscribed();
  master.respond = ({ type }) => (type === "ACCEPT" ? { status, text: "refused" } : { status: 202 });
  const operations = [{ type: "LAUNCH", launch: { task_infos: [{ name: "t", ...taskOnAgent }] } } as const];
  scheduler.send({ kind: "accept", offerIds, operations, refuseSeconds: 0 });
  await master.until(() => master.ofType("DECLINE").length === 1);
  expect(master.ofType("DECLINE")[0]?.decline?.offer_ids).toEqual(ids);
  expect(inputs.slice(1)).toMatchObject(reported);
});
