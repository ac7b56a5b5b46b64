// When a preemption kills, spares, holds or gives up, from each of its phases.
import { describe, expect, test } from "vitest";
import type { Event } from "../../../../src/state/events.ts";
import {
  acceptedNotices,
  decideAdvancePreemptions,
} from "../../../../src/state/scheduling/grants/advance.ts";
import {
  DISCONNECTED_HOLD_MS,
  GRANT_INTERRUPTIONS_MAX,
  HOLD_TIMEOUT_MS,
  MAINTENANCE_MARGIN_MS,
  PREEMPTION_BACKOFF_MS_MAX,
  STUCK_AGENTS_MAX,
  VICTIM_STOP_TIMEOUT_MS,
} from "../../../../src/state/scheduling/limits.ts";
import type { Demand, Preemption } from "../../../../src/state/scheduling/model.ts";
import { customExecutor, scalars } from "../support/cluster.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

type Stage = "notice" | "stopping" | "freed" | "offered";
type Rig = ReturnType<typeof setUp>;

const RUN = { id: "run" };
const GANG = { ...RUN, count: 2, gang: { colocateBy: null } };
const KILLS = "stopping, kill";

/** Each agent has one CPU and one task of the role `batch`, which has borrowed the guarantee of `web`. */
function setUp(stage: Stage, wanted: Partial<Demand> = {}, task = {}) {
  const cluster = new PreemptingCluster();
  const agentIds = Array.from({ length: wanted.count ?? 1 }, () => cluster.cpuAgent(1));
  cluster.quota("web", { cpus: agentIds.length });
  const [batch, web] = [cluster.team("batch"), cluster.team("web")];
  for (const [at, agentId] of agentIds.entries()) cluster.run(batch, agentId, { [`t${at}`]: 1 }, task);
  const stated = demand("web", 1, wanted);
  cluster.victimsFor(web, stated);
  if (stage !== "notice") cluster.tick(1_000);
  if (stage === "freed" || stage === "offered") cluster.stopKilled();
  if (stage === "offered") cluster.tick();
  const { active, statements } = cluster.state.preemption;
  const nth = (at = 0) => [...active.values()][at] as Preemption;
  const statement = (changes: object) => statements.set(web, { ...statements.get(web), ...changes } as never);
  const change = (changes: object, at = 0) => active.set(nth(at).id, { ...nth(at), ...changes });
  const agent = (changes: object, at = 0) =>
    Object.assign(cluster.state.agents.get(nth(at).agentId) ?? {}, changes);
  const ask = () => {
    const decision = decideAdvancePreemptions(cluster.state, cluster.context());
    if (decision.kind === "rejected") throw new Error("rejected");
    return decision;
  };
  return { cluster, batch, web, stated, nth, statement, change, agent, ask };
}

function summary(event: Event): string | readonly string[] {
  if (event.kind === "PreemptionAdvanced") return event.offer === null ? event.phase : [];
  if (event.kind === "PreemptionReleased") return `released ${event.outcome}`;
  if (event.kind === "PreemptionEnded")
    return [event.outcome, event.backoff && "with backoff", event.unused && `(${event.unused.cause})`]
      .filter(Boolean)
      .join(" ");
  return Reflect.get(
    { TaskKillRequested: "kill", OffersMade: "offer", OffersRescinded: "rescind" },
    event.kind,
  );
}

function outcome(stage: Stage, steps: readonly Step[], wanted = {}): string {
  const rig = setUp(stage, wanted);
  for (const step of steps) step(rig);
  return rig.ask().events.flatMap(summary).join(", ");
}

type Step = (rig: Rig) => unknown;
const wait =
  (ms: number): Step =>
  ({ cluster }) =>
    cluster.wait(ms);
const due: Step = ({ cluster, nth }) => cluster.wait(nth().deadline - cluster.now);
const withdraw: Step = ({ statement }) => statement({ demands: [] });
const change =
  (changes: object, at = 0): Step =>
  (rig) =>
    rig.change(changes, at);
const away =
  (ms: number, isCurrent = false): Step =>
  ({ cluster, statement }) =>
    statement({ demands: [], isCurrent, droppedAt: cluster.now + ms });
const cutOff =
  (at = 0): Step =>
  ({ agent }) =>
    agent({ connection: { kind: "disconnected" } }, at);
const turnOff: Step = ({ cluster }) => cluster.setPolicy({ preemption: false });
const end =
  (id: string): Step =>
  ({ cluster, batch }) =>
    cluster.report(batch, id, "TASK_FINISHED");
const kill: Step = ({ cluster, batch }) => cluster.kill(batch, "t0");
const unoffer: Step = ({ cluster, web, nth }) => cluster.decline(web, [nth().offer?.id as never], 0);
const reason =
  (kind: string | null): Step =>
  ({ change, nth }) =>
    change({ victims: nth().victims.map((each) => ({ ...each, reason: kind && { kind } })) });
const budget: Step = ({ cluster, batch }) =>
  cluster.request(batch, { budgets: [{ name: "b", taskIdPrefixes: ["t"], minHealthy: 1 }] });
const accept = (...answers: boolean[]): Step =>
  change({ notices: answers.map((isAccepted) => ({ isAccepted })) });
const TOO_LARGE = { held: scalars({ cpus: 2 }) };
const maintenance =
  (inMs: number): Step =>
  ({ cluster }) =>
    cluster.do({
      kind: "update-maintenance-schedule",
      windows: [
        {
          machines: [{ hostname: "host" }],
          unavailability: { start: BigInt(cluster.now + inMs) * 1_000_000n, duration: null },
        },
      ],
    });

test.each<[string, Step[], string]>([
  ["it is not over", [due, wait(-1)], ""],
  ["it is over", [due], KILLS],
  ["all have accepted it", [accept(true, true)], KILLS],
  ["only some have accepted it", [accept(true, false)], ""],
  ["the victim is being killed already", [kill, due], "stopping"],
  ["the demand is withdrawn", [withdraw, due], "withdrawn"],
  ["the victim has ended", [end("t0")], "unneeded"],
  [
    "the victim has ended, and its quota was needed",
    [end("t0"), change({ freesQuota: true }), due],
    "stopping",
  ],
  ["the task no longer fits", [change(TOO_LARGE), due], "obsolete"],
  ["the agent is disconnected", [cutOff(), due], "obsolete"],
  [
    "maintenance is about to begin, and nothing is killed",
    [end("t0"), change({ victims: [], freesQuota: true }), maintenance(1)],
    "",
  ],
  ["the agent is unknown", [change({ agentId: "x" })], "obsolete"],
  ["maintenance is about to begin", [maintenance(MAINTENANCE_MARGIN_MS - 1)], "obsolete"],
  ["preemption is turned off", [turnOff], "obsolete"],
  ["it is turned off, but the victim is backfill", [turnOff, reason("backfill"), due], KILLS],
  ["it is turned off, but the victim is dying", [turnOff, kill, reason(null), due], "stopping"],
  ["it is turned off in an older format", [turnOff, reason(null), change({ grant: undefined })], "obsolete"],
  ["a budget now protects the victim, which counts only at the end", [budget], ""],
  ["a budget now protects the victim", [budget, due], "obsolete"],
  ["a budget covers a victim that has overrun its time", [budget, reason("time-limit"), due], KILLS],
  [
    "a guarantee was reclaimed for a framework that now states demand",
    [change({ demandKey: null })],
    "withdrawn",
  ],
  ["the victims for a guarantee have ended", [end("t0"), change({ demandKey: null })], "reclaimed"],
])("during the notice, if %s", (_, steps, expected) => {
  expect(outcome("notice", steps)).toBe(expected);
});

test.each<[Partial<Demand>, number, Partial<Demand>, string]>([
  [{}, 1, {}, "obsolete"],
  [{}, 0, {}, KILLS],
  [{ priority: 0 }, 1, {}, KILLS],
  [{ role: "other" as never }, 1, {}, KILLS],
  [{ count: 0 }, 1, {}, KILLS],
  [{ agentId: "other" as never }, 1, {}, KILLS],
  [{ resources: scalars({ cpus: 2 }) }, 1, {}, KILLS],
  [{}, 1, RUN, KILLS],
])(
  "a more urgent demand with %j, stated %i ms into the notice for %j, leads to: %s",
  (fields, ms, own, expected) => {
    const arrive: Step = ({ cluster, stated, statement }) =>
      statement({
        demands: [
          stated,
          demand("web", 1, {
            name: "urgent",
            priority: 1,
            wait: { statedAt: cluster.now + ms } as never,
            ...fields,
          }),
        ],
      });
    expect(outcome("notice", [arrive, due], own)).toBe(expected);
  },
);

test.each<[Stage, string, Step[], string]>([
  ["stopping", "the victim still runs", [due, wait(-1)], ""],
  ["stopping", "the victim does not stop", [due], "stuck with backoff"],
  ["stopping", "the demand is withdrawn", [withdraw], "released withdrawn"],
  ["stopping", "it was released", [change({ outcome: "withdrawn" })], ""],
  [
    "stopping",
    "it was released, and the victim does not stop",
    [change({ outcome: "withdrawn" }), due],
    "withdrawn (withdrawn)",
  ],
  ["stopping", "the agent is disconnected", [cutOff()], ""],
  [
    "stopping",
    "the agent is unreachable",
    [({ agent }) => agent({ connection: { kind: "unreachable" } })],
    "released obsolete",
  ],
  [
    "stopping",
    "the agent is deactivated",
    [({ agent }) => agent({ deactivation: { drain: null } })],
    "released obsolete",
  ],
  ["stopping", "maintenance is about to begin", [maintenance(1)], ""],
  ["stopping", "maintenance has begun", [maintenance(0)], "released obsolete"],
  ["freed", "nothing has changed", [], "holding, offer"],
  ["freed", "the demand is withdrawn", [withdraw], "withdrawn (withdrawn)"],
  ["freed", "the framework is away", [away(0)], "holding"],
  ["freed", "the room was not held in time", [due], "stuck with backoff"],
  ["freed", "the task no longer fits", [change(TOO_LARGE)], "obsolete"],
  ["offered", "the offer is open", [due, wait(-1)], ""],
  ["offered", "the offer gets no response", [due], "declined with backoff (no-response), rescind"],
  ["offered", "its agent is disconnected meanwhile", [cutOff(), due], "declined with backoff, rescind"],
  [
    "offered",
    "another task has taken the room",
    [change(TOO_LARGE)],
    "declined with backoff (other-task), rescind",
  ],
  ["offered", "the demand is withdrawn", [withdraw], "withdrawn (withdrawn)"],
  [
    "offered",
    "the framework keeps disconnecting",
    [change({ interruptions: GRANT_INTERRUPTIONS_MAX })],
    "declined with backoff (no-response), rescind",
  ],
  ["offered", "it is away again", [change({ interruptions: GRANT_INTERRUPTIONS_MAX }), away(0)], ""],
  ["offered", "no offer could be made", [unoffer, change({ offer: null }), due], "obsolete"],
  [
    "offered",
    "the framework may still return",
    [unoffer, change({ offer: null }), away(0), wait(DISCONNECTED_HOLD_MS - 1)],
    "",
  ],
  [
    "offered",
    "the framework does not return",
    [unoffer, change({ offer: null }), away(0), wait(DISCONNECTED_HOLD_MS)],
    "withdrawn (withdrawn)",
  ],
])("when %s, if %s", (stage, _, steps, expected) => {
  expect(outcome(stage, steps)).toBe(expected);
});

test.each<[string, Step[], boolean]>([
  ["its offer is open", [withdraw], true],
  ["it has declined the offer", [unoffer, withdraw], false],
  ["its connection was lost during the hold", [unoffer, away(0, true)], true],
  ["its connection was lost before the hold", [unoffer, away(-1, true)], false],
  ["its connection was lost, and the hold is over", [unoffer, away(0, true), due], false],
  [
    "its connection was lost, and nothing was killed",
    [unoffer, away(0, true), ({ change, nth }) => change({ grant: { ...nth().grant, hasVictims: false } })],
    false,
  ],
])("a withdrawn run may still launch if %s: case %#", (_, steps, isKept) => {
  expect(outcome("offered", steps, RUN)).toBe(isKept ? "" : "withdrawn (withdrawn)");
});

test.each<[Stage, string, Step[], string]>([
  ["notice", "one has accepted", [accept(true)], ""],
  ["notice", "the notice is over", [due], `${KILLS}, ${KILLS}`],
  ["notice", "one victim has ended", [end("t0"), due], `${KILLS}, stopping`],
  ["notice", "both have ended", [end("t0"), end("t1")], "unneeded, unneeded"],
  ["notice", "one agent is disconnected", [cutOff(1), due], "obsolete, obsolete"],
  [
    "notice",
    "the gang has grown",
    [({ statement, stated }) => statement({ demands: [{ ...stated, count: 3 }] }), due],
    "withdrawn, withdrawn",
  ],
  [
    "stopping",
    "the gang has grown",
    [({ statement, stated }) => statement({ demands: [{ ...stated, count: 3 }] })],
    "",
  ],
  ["stopping", "one victim has ended", [end("t0")], ""],
  ["stopping", "the other does not stop", [end("t0"), due], "stuck with backoff, obsolete"],
  ["stopping", "one is stuck", [change({ outcome: "stuck" })], "released obsolete"],
  ["freed", "nothing has changed", [], "holding, holding, offer"],
  ["offered", "one has launched", [change({ outcome: "launched" })], "launched"],
  [
    "offered",
    "one is withdrawn while the other may launch",
    [change({ outcome: "withdrawn" })],
    "withdrawn (withdrawn)",
  ],
  ["offered", "one is obsolete", [change({ outcome: "obsolete" })], "obsolete, obsolete"],
  [
    "offered",
    "one agent is disconnected until the end",
    [cutOff(1), due],
    "declined with backoff, declined with backoff, rescind",
  ],
])("a gang moves as one: when %s, if %s", (stage, _, steps, expected) => {
  expect(outcome(stage, steps, GANG)).toBe(expected);
});

test("the preemptions of separate tasks move separately", () => {
  expect(outcome("notice", [cutOff(1), due], { count: 2 })).toBe(`obsolete, ${KILLS}`);
});

describe("the events", () => {
  test("of a kill and of a hold have their deadlines", () => {
    const [notice, freed] = [setUp("notice"), setUp("freed")];
    due(notice);
    const { id, agentId } = notice.nth();
    expect(notice.ask().events).toEqual([
      {
        kind: "PreemptionAdvanced",
        id,
        phase: "stopping",
        deadline: notice.cluster.now + VICTIM_STOP_TIMEOUT_MS,
        offer: null,
      },
      { kind: "TaskKillRequested", frameworkId: notice.batch, taskId: "t0", agentId, policy: null },
    ]);
    expect(freed.ask().events[0]).toMatchObject({
      phase: "holding",
      deadline: freed.cluster.now + HOLD_TIMEOUT_MS,
    });
  });

  test("of an end name the notices without a response", () => {
    const rig = setUp("notice");
    for (const step of [accept(true, false), withdraw]) step(rig);
    expect(rig.ask().events).toMatchObject([{ notices: [{ isAccepted: false }] }]);
  });

  test.each([
    [undefined, 0, 1, 10_000],
    [2, 1, 2, 20_000],
    [2, 0, 3, 40_000],
    [9, 0, 10, PREEMPTION_BACKOFF_MS_MAX],
  ])(
    "after %s failures with %i ms of backoff left count %i, and wait %i ms",
    (before, leftMs, failures, ms) => {
      for (const stage of ["stopping", "offered"] as const) {
        const rig = setUp(stage);
        due(rig);
        const [{ role, name, agentId }, { now }] = [rig.nth(), rig.cluster];
        const earlier =
          before === undefined ? [] : Array.from({ length: STUCK_AGENTS_MAX }, (_, at) => `${at}`);
        if (before !== undefined)
          rig.statement({
            backoffs: [{ role, name, failures: before, until: now + leftMs, stuckAgentIds: earlier }],
          });
        const stuckAgentIds = stage === "stopping" ? [...earlier.slice(1), agentId] : earlier;
        expect(rig.ask().events[0]).toMatchObject({
          backoff: { role, name, failures, until: now + ms, stuckAgentIds },
        });
      }
    },
  );

  test("of an acceptance concern only that framework's open notices", () => {
    const { cluster, batch, web, nth, change } = setUp("notice");
    const [notice] = nth().notices;
    const accepted = (frameworkId = batch, offerId = notice?.offerId) =>
      acceptedNotices(cluster.state, frameworkId, new Set([offerId as never]));
    change({ notices: [notice, { frameworkId: "other" }] });
    expect([accepted(), accepted(web), accepted(batch, "x" as never)]).toEqual([
      [{ kind: "PreemptionAccepted", id: nth().id, frameworkId: batch }],
      [],
      [],
    ]);
    change({ notices: [{ ...notice, isAccepted: true }] });
    expect(accepted()).toEqual([]);
    change({ notices: [notice], phase: "stopping" });
    expect(accepted()).toEqual([]);
  });
});

test("a victim's executor is shut down only after its tasks have ended", () => {
  const task = { resources: scalars({ cpus: 0.5 }), executor: customExecutor("e", 0.5) };
  const [stopping, freed, notice] = [
    setUp("stopping", {}, task),
    setUp("freed", {}, task),
    setUp("notice", {}, task),
  ];
  end("t0")(notice);
  const message = { kind: "shutdown-executor", frameworkId: freed.batch, executorId: "e" };
  expect([stopping, freed, notice].map(({ ask }) => ask().effects)).toMatchObject([[], [{ message }], []]);
  expect(freed.ask().events).toEqual([]);
});

describe("two preemptions on one agent", () => {
  /** The agent has 2 CPUs. Each preemption has one victim, and the first is still wanted. */
  function sharing(...steps: ((cluster: PreemptingCluster, both: Preemption[]) => unknown)[]): string {
    const cluster = new PreemptingCluster();
    const agentId = cluster.cpuAgent(2);
    cluster.quota("web", { cpus: 2 });
    const [batch, web] = [cluster.team("batch"), cluster.team("web")];
    cluster.run(batch, agentId, { t0: 1, t1: 1 });
    cluster.victimsFor(web, demand("web", 1, { count: 2 }));
    for (const step of steps) step(cluster, [...cluster.state.preemption.active.values()]);
    const decision = decideAdvancePreemptions(cluster.state, cluster.context());
    return decision.kind === "rejected" ? "rejected" : decision.events.flatMap(summary).join(", ");
  }
  const patch = (at: number, changes: object) => (cluster: PreemptingCluster, both: Preemption[]) =>
    cluster.state.preemption.active.set(both[at]?.id ?? 0, { ...both[at], ...changes } as never);
  const killBoth = (cluster: PreemptingCluster) => cluster.tick(1_000);
  const stop = (at: number) => (cluster: PreemptingCluster, both: Preemption[]) => {
    const [victim] = both[at]?.victims ?? [];
    return cluster.report(victim?.frameworkId as never, victim?.taskIds[0] ?? "", "TASK_KILLED");
  };
  const WITHDRAWN = { demandKey: "other" };

  test("kill nothing in the pass in which one spares its victim, and do not count on that victim", () => {
    expect(sharing(patch(1, WITHDRAWN), (cluster) => cluster.wait(1_000))).toBe("withdrawn");
    expect(sharing(patch(1, WITHDRAWN), patch(0, TOO_LARGE))).toBe("obsolete, withdrawn");
  });

  test("count on a victim that is already stopping, and hold room only after their own has stopped", () => {
    expect(sharing(killBoth, patch(1, WITHDRAWN), patch(0, TOO_LARGE))).toBe("released withdrawn");
    expect(sharing(killBoth, stop(1), patch(1, WITHDRAWN))).toBe("withdrawn (withdrawn)");
    expect(sharing(killBoth, stop(1))).toBe("holding, offer");
  });
});
