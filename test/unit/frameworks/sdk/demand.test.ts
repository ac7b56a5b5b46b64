// When the SDK sends REQUEST calls, and what they contain.
import { expect, onTestFinished, test, vi } from "vitest";
import type { VolumeInfo } from "../../../../src/contract/named-volumes.ts";
import type { SchedulerCallRequest } from "../../../../src/contract/types.ts";
import { type Demand, Framework, FrameworkError } from "../../../../src/frameworks/sdk/index.ts";
import {
  DELAY_PER_DEMAND_MS,
  DEMAND_DELAY_MS,
  DEMAND_REPEAT_MS,
  DEMANDS_MAX,
} from "../../../../src/frameworks/sdk/limits.ts";
import { DemandReporter } from "../../../../src/frameworks/sdk/scheduler/demand-reporter.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";
import { ScriptedMaster } from "./scripted-master.ts";

const resources = { cpus: 1 };
const BUDGETS = { budgets: [{ name: "db", taskIdPrefixes: ["db-"], minHealthy: 2 }] };

function subscribedReporter(
  isRejected: (request: SchedulerCallRequest) => boolean = () => false,
  inOrder = (work: () => Promise<void>) => work(),
) {
  const clock = new VirtualClock();
  const sent: SchedulerCallRequest[] = [];
  const volumes = [{ name: "data", agentId: "a7" } as VolumeInfo];
  const reporter = new DemandReporter({
    clock,
    roles: () => ["web"],
    volumes: async () => ({ volumes, unsupportedAgents: [] }),
    gather: async () => false,
    inOrder,
    send: async (request) => {
      if (isRejected(request)) throw new FrameworkError("refused", "invalid regex");
      sent.push(request);
    },
    onError: (error) => expect.unreachable(String(error)),
  });
  reporter.onSubscribed();
  return { clock, sent, reporter };
}

test("sends nothing until demand is set, and then omits work that launches within the delay", async () => {
  const { clock, sent, reporter } = subscribedReporter();
  reporter.onAccept();
  await clock.advance(DEMAND_REPEAT_MS);
  expect(sent).toEqual([]);
  let count = 3;
  reporter.setDemand(() => [{ resources, count }]);
  await clock.advance(DEMAND_DELAY_MS - 1);
  count = 0;
  await clock.advance(1);
  expect(sent).toMatchObject([{ requests: [] }]);
});

test("only one statement waits behind slow calls, and it has the latest demand", async () => {
  const queued: (() => Promise<void>)[] = [];
  const { clock, sent, reporter } = subscribedReporter(undefined, async (work) => void queued.push(work));
  for (let length = 1; length <= 5; length++) {
    reporter.setDemand(() => Array.from({ length }, () => ({ resources })));
    await clock.advance(DEMAND_DELAY_MS);
  }
  expect(queued).toHaveLength(1);
  await queued.pop()?.();
  expect(sent[0]?.requests).toHaveLength(5);
  reporter.refresh();
  await clock.advance(DEMAND_DELAY_MS);
  expect(queued).toHaveLength(1);
  // The end of a subscription drops the calls that wait.
  reporter.onDisconnected();
  reporter.onSubscribed();
  expect(queued).toHaveLength(2);
});

test("a long statement delays the next one", async () => {
  const { clock, sent, reporter } = subscribedReporter();
  reporter.setDemand(() => Array.from({ length: DEMANDS_MAX }, () => ({ resources })));
  await clock.advance(DEMAND_DELAY_MS);
  reporter.setDemand(() => []);
  await clock.advance(DEMANDS_MAX * DELAY_PER_DEMAND_MS - 1);
  expect(sent).toHaveLength(1);
  await clock.advance(1);
  expect(sent).toHaveLength(2);
});

test.each([
  [50, 500],
  [900, 2_000],
])("after a statement that took %i ms, the next one waits %i ms", async (tookMs, waitMs) => {
  const { clock, sent, reporter } = subscribedReporter();
  reporter.setBudgets(() => {
    const endMs = asMillis(clock.monotonicMs() + tookMs);
    vi.spyOn(clock, "monotonicMs").mockReturnValueOnce(endMs);
    return BUDGETS;
  });
  await clock.advance(DEMAND_DELAY_MS);
  reporter.setBudgets(() => ({ budgets: [] }));
  await clock.advance(waitMs - 1);
  expect(sent).toHaveLength(1);
  await clock.advance(1);
  expect(sent).toHaveLength(2);
});

test("repeats an unchanged statement only after a launch, a subscription or the repeat interval", async () => {
  const { clock, sent, reporter } = subscribedReporter();
  const counts: number[] = [];
  for (const trigger of [
    () => reporter.setDemand(() => [{ resources }]),
    () => reporter.refresh(),
    () => reporter.onAccept(),
    () => reporter.onSubscribed(),
    () => clock.advance(DEMAND_REPEAT_MS),
    () => reporter.onDisconnected(),
    () => clock.advance(DEMAND_REPEAT_MS),
  ]) {
    await trigger();
    await clock.advance(DEMAND_DELAY_MS);
    counts.push(sent.length);
  }
  expect(counts).toEqual([1, 1, 2, 3, 4, 4, 4]);
});

test("keeps the highest priorities within the master's limit, and only the framework's roles", async () => {
  const { clock, sent, reporter } = subscribedReporter();
  const many = Array.from({ length: DEMANDS_MAX + 1 }, (_, priority) => ({ resources, priority }));
  reporter.setDemand(() => [...many, { resources, role: "other", priority: 1_000_000 }]);
  await clock.advance(DEMAND_DELAY_MS);
  const priorities = sent[0]?.requests?.map(({ priority }) => priority);
  expect(priorities).toEqual(
    many
      .slice(1)
      .map(({ priority }) => priority)
      .reverse(),
  );
});

test("states a colleague's demand behind an owner who fills the limit", async () => {
  const { clock, sent, reporter } = subscribedReporter();
  const many = Array.from({ length: DEMANDS_MAX }, () => ({ resources, owner: "kim" }));
  reporter.setDemand(() => [...many, { resources, owner: "lee" }]);
  await clock.advance(DEMAND_DELAY_MS);
  expect(sent[0]?.requests?.slice(DEMANDS_MAX - 1)).toMatchObject([{ owner: "lee" }]);
});

test("pins demand to the agent of its named volume", async () => {
  const { clock, sent, reporter } = subscribedReporter();
  reporter.setDemand(() => [{ resources, namedVolumes: [{ name: "data", containerPath: "/data" }] }]);
  await clock.advance(2 * DEMAND_DELAY_MS);
  expect(sent).toMatchObject([{ requests: [] }, { requests: [{ agent_id: { value: "a7" } }] }]);
});

test("a rejected constraint does not block the budgets or the other demand", async () => {
  const { clock, sent, reporter } = subscribedReporter(({ requests = [] }) => requests.length > 1);
  const picky: Demand = { resources, constraints: [[{ attribute: "rack", matches: "(" }]] };
  reporter.setDemand(() => [picky, { resources, name: "plain" }]);
  reporter.setBudgets(() => BUDGETS);
  await clock.advance(DEMAND_DELAY_MS);
  expect(sent).toMatchObject([{ requests: [{ name: "plain" }], budgets: [{ min_healthy: 2 }] }]);
});

test("a framework states its budgets before it revives, and reports a preemption apart from maintenance", async () => {
  const master = await new ScriptedMaster().start();
  const framework = new Framework({ masters: [master.address], name: "test" });
  onTestFinished(() => framework.stop().then(() => master.close()));
  const maintenance: unknown[] = [];
  framework.setBudgets(BUDGETS);
  framework.on("subscribed", () => framework.revive());
  framework.on("inverseOffers", (offers) => void maintenance.push(offers));
  const notice = new Promise((resolve) => framework.on("preemption", resolve));
  await framework.start();
  expect(master.calls.map(({ type }) => type)).toEqual(["SUBSCRIBE", "REQUEST", "REVIVE"]);
  const offer = {
    id: { value: "i" },
    framework_id: { value: "f-1" },
    unavailability: { start: { nanoseconds: 5_000_000 } },
    preempted_task_ids: [{ value: "t" }],
  };
  master.sendRecord(JSON.stringify({ type: "INVERSE_OFFERS", inverse_offers: { inverse_offers: [offer] } }));
  expect(await notice).toEqual({ inverseOfferId: "i", taskIds: ["t"], killAtMs: 5 });
  expect(maintenance).toEqual([]);
});

test("states the fields of the queue, and a gang with a volume as one task on the volume's agent", async () => {
  const { clock, sent, reporter } = subscribedReporter();
  const gang = {
    id: "g",
    gang: true,
    count: 3,
    resources,
    timeLimitSeconds: 1.5,
    backfill: true,
    waitingSinceMs: 7,
  };
  reporter.setDemand(() => [
    { ...gang, colocateBy: "zone" },
    { ...gang, id: "h", namedVolumes: [{ name: "data", containerPath: "d" }] },
  ]);
  await clock.advance(2 * DEMAND_DELAY_MS);
  const times = { time_limit: { nanoseconds: 1_500_000_000n }, waiting_since: { nanoseconds: 7_000_000n } };
  expect(sent.at(-1)?.requests).toMatchObject([
    { id: "g", gang: true, count: 3, colocate_by: "zone", backfill: true, ...times },
    { id: "h", gang: true, count: 1, agent_id: { value: "a7" }, resources: [{ scalar: { value: 3 } }] },
  ]);
});
