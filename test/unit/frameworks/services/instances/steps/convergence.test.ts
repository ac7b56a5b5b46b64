// One convergence of a service: which instances it stops and creates, and whether its deployment is then complete.
import { describe, expect, test } from "vitest";
import { instancesOf } from "../../../../../../src/frameworks/services/core/core.ts";
import { convergeAll } from "../../../../../../src/frameworks/services/core/instances/converge.ts";
import { vacanciesOf } from "../../../../../../src/frameworks/services/core/instances/every-agent.ts";
import {
  excludeAgent,
  placeRepairs,
} from "../../../../../../src/frameworks/services/core/instances/every-agent-repairs.ts";
import { firstChecksOf } from "../../../../../../src/frameworks/services/core/instances/replace.ts";
import { handleVerdict } from "../../../../../../src/frameworks/services/core/instances/replacement-checks.ts";
import {
  CHECK_PENDING_RETRY_MS,
  CHECK_REFUSED_RETRY_MS,
  REPAIR_WAIT_MS,
  UPDATE_STALLED_MS,
} from "../../../../../../src/frameworks/services/core/limits.ts";
import type { Instance } from "../../../../../../src/frameworks/services/model.ts";
import { placeAt } from "../../placement/samples.ts";
import {
  bareCore,
  CHECKED,
  EVERY_AGENT,
  type Fields,
  HEALTHY,
  ID,
  idOf,
  NAMED_VOLUME,
  NO_SURGE,
  NOW,
  RESIDENT,
  UNHEALTHY,
  WITH_VOLUME,
} from "./bare-core.ts";

const IDLE = { condition: "Scheduled" } as const;
const STOPPED = { ...IDLE, goal: "Stopped" } as const;
const KINDS: Record<string, Partial<Instance>> = {
  ready: {},
  young: { since: NOW },
  staging: { condition: "Staging", since: NOW },
  stuck: { condition: "Staging" },
  queued: { ...IDLE, since: NOW },
  stopping: { condition: "Killing", goal: "Decommissioned", since: NOW },
  unreachable: { condition: "Unreachable" },
  inactive: { condition: "UnreachableInactive" },
  moving: { isMoving: true },
  draining: { place: placeAt("draining") },
  resident: WITH_VOLUME,
  retained: { ...STOPPED, ...WITH_VOLUME },
  retiring: { condition: "Killing", goal: "Stopped", since: NOW, ...WITH_VOLUME },
  complete: { ...STOPPED, outcome: "complete" },
  failed: { ...STOPPED, outcome: "failed" },
  sick: { since: NOW },
};

const strategy = (instances: number, minimumHealthCapacity: number, maximumOverCapacity: number): Fields => ({
  instances,
  upgradeStrategy: { minimumHealthCapacity, maximumOverCapacity },
});

/** @param instances such as `old ready h2, queued`: the version, the kind and the agent. They are named 0, 1 and so on. */
function setUp(fields: Fields, old: Fields | undefined, instances: string) {
  const rig = bareCore(fields, old ?? fields);
  const { core, progress, add, take } = rig;
  if (old === undefined) progress.restarted.clear();
  // The deployment goes on for another service.
  progress.pending.add("/other");
  for (const [at, text] of instances.split(", ").filter(Boolean).entries()) {
    const [kind = "", host] = text.replace("old ", "").split(" ");
    const own = {
      specVersion: text.startsWith("old") ? "v1" : "v2",
      ...KINDS[kind],
      ...(host && { place: placeAt(host) }),
    };
    core.lastCallAt.set(
      add(`${at}`, own, { startedAt: at, ...(kind === "sick" ? UNHEALTHY : HEALTHY) }).id,
      NOW,
    );
    if (kind === "draining") core.draining.add(kind);
  }
  const timers: number[] = [];
  /** Returns the kills, the removed, queued and created instances, and `done` if the service has reached its target. */
  function converge(ms = 0): string {
    const before = new Map(instancesOf(core, ID).map((each) => [each.id, each]));
    rig.setTime(ms).dirty.add(ID);
    convergeAll(core, () => false);
    const nameOf = (id: string) => id.split("-")[1];
    const removed = [...before.keys()]
      .filter((id) => !core.state.instances.has(id))
      .map((id) => `removes ${nameOf(id)}`);
    const queued = instancesOf(core, ID)
      .filter(({ id, goal }) => goal === "Running" && before.get(id)?.goal !== "Running")
      .map(({ id, specVersion }) => (before.has(id) ? `queues ${nameOf(id)}` : `adds ${specVersion}`));
    const checks = core.actions.flatMap((each) =>
      each.kind === "check-replacement"
        ? `checks ${each.check.instances.map(({ id }) => nameOf(id)).join("")}${each.check.agentId ? " in place" : ""}`
        : [],
    );
    const { kills, timers: latest } = take();
    timers.splice(0, Infinity, ...latest);
    return [
      ...checks,
      ...kills.map((each) => each.replace(".c0.1", "")),
      ...removed,
      ...queued,
      ...(progress.pending.has(ID) ? [] : ["done"]),
    ].join(", ");
  }
  return { ...rig, converge, timers };
}

const converged = (...args: Parameters<typeof setUp>) => setUp(...args).converge();
const ONCE = { labels: { TEPUI_RESTART: "none" } };
const LATE = { unreachableStrategy: { inactiveAfterSeconds: 1e6, expungeAfterSeconds: 1e7 } };

test.each<[Fields, string, string]>([
  [{ instances: 2 }, "ready, ready", "done"],
  [{ instances: 3 }, "ready", "adds v2, adds v2"],
  [{ instances: 2 }, "ready, staging", ""],
  [{ instances: 2 }, "ready, ready, stopping", ""],
  [{ instances: 2 }, "ready, ready, ready, queued", "2 scale-down, removes 3"],
  [{ instances: 0 }, "ready, stopping, retained", "0 scale-down"],
  [{ instances: 0 }, "retained, complete", "removes 1, done"],
  [{ instances: 2, ...LATE }, "unreachable, inactive", "adds v2"],
  [{ instances: 2, ...RESIDENT }, "retained, retained, retained", "queues 0, queues 1"],
  [{ instances: 3, ...RESIDENT }, "retained, retiring", "queues 0, adds v2"],
  [{ instances: 2, ...ONCE }, "complete, ready", "done"],
  [{ instances: 2, ...ONCE }, "failed, ready", ""],
  [{ instances: 2, ...ONCE }, "failed, complete, ready", "removes 0, done"],
  [{ instances: 2, ...ONCE, ...LATE }, "complete, complete, inactive, stopping", ""],
  [{ instances: 1, ...ONCE }, "old complete", "removes 0, adds v2"],
  [{ instances: 3, labels: { TEPUI_CONCURRENCY: "1" } }, "complete", "adds v2"],
  [strategy(2, 0.5, 0.5), "draining, ready", "adds v2, done"],
  [strategy(2, 0.5, 0.5), "draining, ready, ready", "0 drain"],
  [strategy(2, 0.5, 0.5), "moving, ready, ready", "0 rebalance"],
  [strategy(2, 0.5, 0), "draining, draining", "1 drain"],
  [strategy(2, 1, 0), "draining, draining", "adds v2, done"],
  [{ instances: 1, ...NAMED_VOLUME }, "draining", "done"],
])("a service is scaled or moved: case %#", (fields, instances, expected) => {
  expect(converged(fields, undefined, instances)).toBe(expected);
});

test("instances beyond a namespace's limit are deferred, and a pinned one on a leaving agent is reported", () => {
  const { core, converge, skips } = setUp({ instances: 9, ...NAMED_VOLUME }, undefined, "draining, retained");
  core.namespaces = { policies: new Map([["shop", { max: { tasks: 3 } }]]) } as never;
  expect([converge(), core.state.deferred.get(ID), skips()]).toEqual([
    "queues 1, adds v2, adds v2",
    5,
    ["pinned-instance draining"],
  ]);
  core.namespaces = { policies: new Map() } as never;
  converge();
  expect([instancesOf(core, ID).length, core.state.deferred.has(ID)]).toEqual([9, false]);
});

test.each([
  ["ready, retained", "0 deleted"],
  ["retained, complete", "removes 1, done"],
  ["retiring", ""],
])("a deleted service with the instances %s: %s", (instances, expected) => {
  const { core, converge } = setUp({}, undefined, instances);
  Object.assign(core.state.deployments.get("d") ?? {}, { after: new Map() });
  expect(converge()).toBe(expected);
});

test.each([
  [2, "ready, ready", true],
  [2, "young, young", false],
  [2, "ready, old ready", false],
  [1, "ready, draining", true],
  [1, "draining, staging", false],
  [0, "", false],
])("a version of %i with the instances %s has been healthy: %s", (instances, all, wasHealthy) => {
  const { core, converge } = setUp({ instances }, undefined, all);
  converge();
  expect(core.state.versions.get(ID)?.get("v2")?.wasHealthy === true).toBe(wasHealthy);
});

describe("an update", () => {
  test.each<[Fields, string, string]>([
    [strategy(2, 1, 1), "old ready, old ready", "adds v2, adds v2"],
    [strategy(2, 1, 0), "old ready, old ready", "adds v2"],
    [strategy(2, 0.5, 0), "old ready, old ready", "1 update"],
    [strategy(2, 0.5, 0), "old ready, old stopping", ""],
    [strategy(2, 0.5, 0), "old ready, old queued", "removes 1, adds v2"],
    [strategy(2, 0.5, 0), "old draining, old ready", "0 drain"],
    [strategy(2, 1, 1), "old ready, old ready, ready, staging", "1 update"],
    [strategy(2, 1, 1), "old ready, old ready, young, young", ""],
    [strategy(1, 1, 1), "ready, ready", "1 scale-down"],
    [strategy(1, 1, 1), "ready", "done"],
    [{ ...strategy(2, 1, 1), ...RESIDENT }, "old resident, old resident", "1 update"],
    [{ ...strategy(2, 1, 0.5), ...ONCE }, "complete, old ready, old ready", "2 update"],
    [{ ...strategy(2, 1, 0.5), ...ONCE }, "failed, old ready, old ready", ""],
    [{ ...strategy(4, 1, 1), labels: { TEPUI_CONCURRENCY: "2" } }, "old ready, old ready", "1 update"],
  ])("stays within its bounds: case %#", (fields, instances, expected) => {
    expect(converged(fields, fields, instances)).toBe(expected);
  });

  const KEEPS_TWO = { ...strategy(2, 1, 1), ...CHECKED };

  test.each<[Fields, string, string]>([
    [KEEPS_TWO, "old ready, staging, staging", "adds v1"],
    [KEEPS_TWO, "old ready, old staging, staging, staging", ""],
    [KEEPS_TWO, "old ready, old sick, staging, staging", ""],
    [KEEPS_TWO, "old ready, old stuck, staging, staging", "1 update"],
    [KEEPS_TWO, "old ready, old staging, ready, staging", "1 update"],
    [KEEPS_TWO, "old staging, old staging, ready, staging", "1 update"],
    [KEEPS_TWO, "staging, staging", ""],
    [KEEPS_TWO, "old draining, old ready, ready, staging", "0 drain"],
    [{ ...KEEPS_TWO, ...strategy(3, 1, 0) }, "old ready, ready, staging, staging", "3 update"],
    [KEEPS_TWO, "old draining, old ready, staging, staging", "adds v1"],
    [KEEPS_TWO, "old draining, old ready, old ready, staging, staging", "0 drain"],
    [{ ...KEEPS_TWO, ...strategy(2, 1, 0.5) }, "old ready, staging, staging", "2 update"],
    [{ ...KEEPS_TWO, ...ONCE }, "old ready, staging, staging", ""],
    [{ ...KEEPS_TWO, ...NAMED_VOLUME }, "old ready, staging, staging", ""],
    [
      { ...KEEPS_TWO, labels: { TEPUI_RESTART: "on-failure" } },
      "old ready, old complete, staging, staging",
      "removes 1",
    ],
  ])("repairs the old version up to the minimum: case %#", (fields, instances, expected) => {
    expect(converged(fields, fields, instances)).toBe(expected);
  });

  test("stops a repair that stays unhealthy, and counts that as several failures", () => {
    const { converge, progress } = setUp(KEEPS_TWO, KEEPS_TWO, "old ready, old sick, staging, staging");
    expect([converge(UPDATE_STALLED_MS - 1), converge(UPDATE_STALLED_MS)]).toEqual(["", "1 update"]);
    const stuck = setUp(KEEPS_TWO, KEEPS_TWO, "old ready, old stuck");
    stuck.converge();
    expect([progress, stuck.progress].map(({ repairDelays }) => repairDelays.get(ID)?.failures)).toEqual([
      3, 1,
    ]);
  });

  test("gives a waiting repair the room of new instances that are not ready, one by one, and then gives up", () => {
    const rig = setUp(KEEPS_TWO, KEEPS_TWO, "old ready, old queued, staging, staging");
    const { core, converge, progress, get } = rig;
    const step = (waits: number, less = 0) =>
      [converge(waits * REPAIR_WAIT_MS - less), progress.repairWaits.get(ID)?.phase].join(" ");
    expect([step(0), [...rig.timers], step(1, 1), step(1), step(2)]).toEqual([
      " waiting",
      [REPAIR_WAIT_MS],
      " waiting",
      "3 update yielding",
      " yielding",
    ]);
    core.state.deleteInstance(get("3") as Instance);
    expect(step(3)).toBe("2 update, adds v2 yielding");
    core.state.deleteInstance(get("2") as Instance);
    expect([step(4), step(99)]).toEqual(["adds v2 futile", " futile"]);
    rig.add("1", { specVersion: "v1", since: NOW }, HEALTHY);
    expect(step(100)).toBe(" ");
  });

  test.each([
    ["old ready, old queued", 3, 0, REPAIR_WAIT_MS],
    ["old queued", 3, 0, 9 * REPAIR_WAIT_MS],
    ["old queued", 99, 0, 1_800_000],
    ["old queued", 1, 50_000, 50_000],
  ])(
    "with %s, after %i failures and a backoff of %i ms, lets the repair wait %i ms",
    (instances, failures, backoffMs, ms) => {
      const { converge, progress } = setUp(KEEPS_TWO, KEEPS_TWO, instances);
      progress.repairDelays.set(ID, { ms: 1, until: NOW + backoffMs, failures });
      converge();
      expect(progress.repairWaits.get(ID)).toEqual({ phase: "waiting", until: NOW + ms });
    },
  );
});

describe("an instance that stops before its replacement starts", () => {
  function checking(fields: Fields, instances: string, old = fields) {
    const rig = setUp(fields, old, instances);
    Object.assign(rig.core.placement, { checkReplacement: {} });
    rig.core.state.frameworkId = "f";
    return rig;
  }
  const SOLE = { ...NAMED_VOLUME, ...NO_SURGE };

  test.each<[Fields, string, string]>([
    [strategy(2, 0.5, 0), "old ready, old ready", "checks 1"],
    [strategy(1, 1, 1), "old ready, ready", "0 update"],
    [strategy(2, 0, 1), "old ready, old ready, ready, staging", "checks 0, 1 update"],
    [{ ...strategy(1, 0, 0), ...CHECKED }, "old sick", "0 update"],
    [{ ...SOLE, ...CHECKED }, "old sick", "checks 0 in place"],
    [SOLE, "old staging", "checks 0 in place"],
    [{ ...SOLE, instances: 2 }, "old staging", "0 update, adds v2"],
    [{ ...RESIDENT, instances: 2 }, "old staging, old staging", "checks 10 in place"],
    [{ ...SOLE, ...LATE }, "old unreachable", "removes 0, adds v2"],
  ])("is checked first: case %#", (fields, instances, expected) => {
    expect(checking(fields, instances).converge()).toBe(expected);
  });

  test("needs its own agent only for a volume that both versions have, and a dry run shows the first checks", () => {
    expect(checking(SOLE, "old ready", {}).converge()).toBe("checks 0");
    const namesIn = (fields: Fields, instances: string) => {
      const { core, v2 } = checking(fields, instances);
      return firstChecksOf(core, v2).flatMap((check) => check.instances.map(({ id }) => id));
    };
    expect([
      namesIn(strategy(2, 0, 0), "old ready, old ready, old ready, ready"),
      namesIn(strategy(2, 0.5, 0), "old ready, old ready, old staging"),
    ]).toEqual([["1", "0"].map(idOf), [idOf("1")]]);
    expect([namesIn(strategy(0, 0, 0), "old ready"), namesIn(strategy(1, 1, 1), "old ready")]).toEqual([
      [],
      [],
    ]);
    expect(namesIn({ ...strategy(1, 0.5, 0), ...EVERY_AGENT }, "old ready h1, old ready h2")).toEqual([
      idOf("1"),
    ]);
  });

  test("keeps running while the check is pending or refused, and the deployment says why", () => {
    const { core, converge, skips } = checking(strategy(2, 0.5, 0), "old ready, old ready");
    const answer = (status: string, more = {}) =>
      handleVerdict(core, ID, "v2 ", { status, reason: status, ...more } as never);
    const held = () => core.state.deployments.get("d")?.held;
    answer("passed");
    expect([converge(), converge(1), held()]).toEqual(["checks 1", "", undefined]);
    answer("pending");
    expect([
      core.dirty.has(ID),
      converge(CHECK_PENDING_RETRY_MS),
      converge(CHECK_PENDING_RETRY_MS + 1),
    ]).toEqual([true, "", "checks 1"]);
    expect([held(), skips()]).toEqual([{ [ID]: { isRefused: false, reason: "pending" } }, []]);
    answer("refused");
    const retryMs = CHECK_PENDING_RETRY_MS + 1 + CHECK_REFUSED_RETRY_MS;
    expect([converge(retryMs - 1), converge(retryMs), held(), skips()]).toEqual([
      "",
      "checks 1",
      { [ID]: { isRefused: true, reason: "refused" } },
      ["replacement-refused undefined"],
    ]);
    answer("passed", { agentId: "h2" });
    expect([converge(retryMs), held(), core.checks.size, [...core.replacementAgents]]).toEqual([
      "1 update",
      undefined,
      0,
      [[idOf("1"), "h2"]],
    ]);
  });
});

describe("a service on every agent", () => {
  const daemon = (capacity: number, surge: number, more: Fields = {}): Fields => ({
    ...strategy(1, capacity, surge),
    ...more,
    labels: { ...EVERY_AGENT.labels, ...more.labels },
  });

  test.each<[Fields, boolean, string, string]>([
    [daemon(1, 1), false, "ready h1, ready h2", "done"],
    [daemon(1, 1), false, "ready h1, staging h2", ""],
    [daemon(1, 1), false, "ready h1, ready h1", "1 scale-down"],
    [daemon(1, 1), false, "complete h1, complete h2, complete h3", "done"],
    [daemon(1, 1, RESIDENT), false, "retained, ready h2", "queues 0"],
    [daemon(1, 1, RESIDENT), false, "retained, ready h1", "done"],
    [daemon(1, 1), true, "old ready h1, old ready h2", ""],
    [daemon(1, 1), true, "old ready h1, ready h1, old ready h2, staging h2", "0 update"],
    [daemon(1, 1), true, "old ready h1, complete h1, old ready h2, failed h2", "0 update"],
    [daemon(0.5, 0), true, "old ready h1, old ready h2, old ready h3, old ready h4", "3 update, 2 update"],
    [daemon(0.5, 0), true, "old staging h1, old staging h2", "1 update"],
    [daemon(0.5, 0, ONCE), true, "old staging h1, old staging h2", "1 update, 0 update"],
  ])("stops duplicates and old instances: case %#", (fields, isUpdate, instances, expected) => {
    expect(converged(fields, isUpdate ? fields : undefined, instances)).toBe(expected);
  });

  test.each<[Fields, string, string]>([
    [daemon(1, 1), "ready h1, old ready h2", "h2 h3 h4"],
    [daemon(1, 1), "ready h1, old ready h2, old stopping h3, inactive h4", "h2 h3 h4"],
    [daemon(0.5, 0), "ready h1, old ready h2", "h3 h4"],
    [daemon(1, 1, ONCE), "complete h1, retained h2", "h2 h3 h4"],
    [daemon(1, 1, RESIDENT), "retained", "h2 h3 h4"],
  ])("may start on the agents that have room for it: case %#", (fields, instances, expected) => {
    const { core, v2 } = setUp(fields, fields, instances);
    expect(["h1", "h2", "h3", "h4"].filter(vacanciesOf(core, v2)).join(" ")).toBe(expected);
  });

  type Rig = ReturnType<typeof setUp>;
  const vacate = ({ progress }: Rig) => progress.vacated.set(ID, new Set(["h1", "h2"]));

  test.each<[Fields, string, (rig: Rig) => unknown, string]>([
    [daemon(1, 1), "old ready h1, ready h2, staging h3", () => {}, "h3 h4"],
    [daemon(0.5, 0), "old ready h1, staging h2, staging h3", () => {}, "h2"],
    [daemon(1, 1), "old stopping h1, stopping h2", () => {}, "h2 h3 h4"],
    [daemon(0.5, 0), "ready h4", vacate, "h1"],
    [
      daemon(1, 1),
      "",
      (rig) => [vacate(rig), excludeAgent(rig.core, ID, "h1"), excludeAgent(rig.core, ID, "h3")],
      "h2 h3 h4",
    ],
    [daemon(1, 1), "", ({ progress }) => progress.repairDelays.set(ID, { until: NOW + 1 }), ""],
    [daemon(1, 1), "", ({ progress }) => progress.restarted.clear(), ""],
    [daemon(1, 1), "", ({ v1 }) => Object.assign(v1, { wasHealthy: undefined }), ""],
    [
      daemon(1, 1),
      "",
      ({ core }) => Object.assign(core.state.deployments.get("d") ?? {}, { ended: { [ID]: 1 } }),
      "",
    ],
    [daemon(1, 1, { labels: { TEPUI_RESTART_ATTEMPTS: "1" } }), "", () => {}, ""],
    [daemon(1, 1, RESIDENT), "", () => {}, ""],
    [{}, "", () => {}, ""],
  ])(
    "repairs its old version on the offered agents, up to the minimum: case %#",
    (old, instances, prepare, expected) => {
      const rig = setUp(daemon(old.upgradeStrategy?.minimumHealthCapacity ?? 1, 1), old, instances);
      prepare(rig);
      const placed: string[] = [];
      const offers = ["full", "h1", "h2", "h3", "h3", "h4"].map((agentId) => ({ place: { agentId } }));
      placeRepairs(
        rig.core,
        rig.v2,
        offers,
        (version, { place }) =>
          version === rig.v1 && place.agentId !== "full" && placed.push(place.agentId) > 0,
      );
      expect(placed.join(" ")).toBe(expected);
    },
  );
});

test("a deletion does not wait for an unreachable task, and is announced once", () => {
  const { core, add, progress } = setUp({ ...RESIDENT, ...LATE }, undefined, "");
  Object.assign(core.state.deployments.get("d") ?? {}, { after: new Map() });
  core.lastCallAt.set(
    add("a", KINDS.retiring, { state: "TASK_FAILED" }, { state: "TASK_UNREACHABLE" }).id,
    NOW,
  );
  for (const _ of [1, 2]) convergeAll(Object.assign(core, { dirty: new Set([ID]) }), () => false);
  expect([progress.pending.has(ID), core.dirty.size, core.actions]).toMatchObject([
    false,
    0,
    [{ event: { eventType: "app_terminated_event", appId: ID } }],
  ]);
});

test("the room for a replacement is held on another agent only, and a check without a framework passes", () => {
  const results = [{ agentId: "h1" }, {}].map((verdict) => {
    const { core, converge } = setUp(strategy(2, 0.5, 0), {}, "old ready, old ready");
    Object.assign(core.placement, { checkReplacement: {} });
    core.state.frameworkId = "f";
    converge();
    handleVerdict(core, ID, "v2 ", { status: "passed", ...verdict } as never);
    return [converge(), core.replacementAgents.size];
  });
  expect(results).toEqual(Array(2).fill(["1 update", 0]));
  const { core, converge } = setUp(strategy(2, 0.5, 0), {}, "old ready, old ready");
  Object.assign(core.placement, { checkReplacement: {} });
  expect(converge()).toBe("1 update");
});
