// The checks that repeat lost kills and report containers that wait.
import { expect, test, vi } from "vitest";
import {
  CHECKS_PER_STEP_MAX,
  PLACEMENT_WAIT_MS,
  RECONCILE_INTERVAL_MS,
  WAIT_CHECK_MS_MAX,
  WAIT_CHECK_MS_MIN,
} from "../../../../../src/frameworks/docker/core/limits.ts";
import {
  nextCheckAt,
  onDisconnected,
  onSubscribed,
  runChecks,
  sendDueCalls,
} from "../../../../../src/frameworks/docker/core/reconciliation.ts";
import { removeContainer } from "../../../../../src/frameworks/docker/core/removal.ts";
import { FRAMEWORK_KEY } from "../../../../../src/frameworks/docker/core/store-entries.ts";
import { DockerWorld } from "./world.ts";

const NOW = 100_000;
const DEFINITION = { config: { Labels: {} }, hostConfig: { RestartPolicy: { Name: "no" } } };
const STOPPING = { task: { id: "t", stop: { killAt: NOW } } };
const KILL = { kind: "call", action: { kind: "kill", taskId: "t" } };

/** The check of the container `c` is due. */
function stepWith(more: object, wait?: object, progressAt = 0) {
  const container = {
    id: "c",
    namespace: "",
    launches: 0,
    home: { agentId: "a1" },
    definition: DEFINITION,
    ...more,
  };
  const part = (dueAt: number) => ({
    dueAt,
    onSubscribed: vi.fn(),
    onDisconnected: vi.fn(),
    request: vi.fn(),
    requestAgain: vi.fn(),
    flush: vi.fn((_: never): object[] => []),
  });
  const state = {
    progressAt,
    containers: { all: () => [container], get: (id: string) => (id === "c" ? container : undefined) },
    leftovers: new Map([
      ["left", { id: "left", taskId: "old", agentId: "a2" }],
      ["layer", { id: "layer", agentId: "a2" }],
    ]),
    waiting: new Map(wait && [["c", { role: "shop", ...wait }]]),
    checks: new Map([["c", NOW]]),
    offerControl: part(NOW + 1),
    reconciler: part(NOW + 2),
  };
  const step = {
    state,
    nowMs: NOW,
    writes: [],
    effects: [],
    offerCalls: [],
    builder: { volumesOf: () => [], describe: () => ({}) },
  };
  return { ...step, ...state, step: step as never };
}

test("a subscription repeats due kills and restarts waits, and checks run only while it lasts", () => {
  const { step, state, writes, effects, waiting, offerControl, reconciler } = stepWith(STOPPING, {
    since: 0,
  });
  onSubscribed(step, "f");
  onSubscribed(step, "f");
  expect([writes, effects, waiting.get("c"), nextCheckAt(state as never)]).toMatchObject([
    [[FRAMEWORK_KEY, "f"]],
    [KILL, KILL],
    { since: NOW },
    NOW,
  ]);
  onDisconnected(step);
  expect(nextCheckAt(state as never)).toBe(Number.POSITIVE_INFINITY);
  for (const part of [offerControl, reconciler])
    expect([part.onSubscribed, part.onDisconnected].map(({ mock }) => mock.calls.length)).toEqual([2, 1]);
});

test("the tasks of containers and of removed containers are reconciled until they end", () => {
  const { step, checks, effects, reconciler } = stepWith(STOPPING);
  const tasks = [
    { taskId: "t", agentId: "a1" },
    { taskId: "old", agentId: "a2" },
  ];
  checks
    .set("left", 0)
    .set("layer", 0)
    .set("unknown", 0)
    .set("later", NOW + 1);
  runChecks(step);
  expect(reconciler.request.mock.calls.flat()).toEqual(tasks);
  expect(Object.fromEntries(checks)).toEqual({
    c: NOW + RECONCILE_INTERVAL_MS,
    left: NOW + RECONCILE_INTERVAL_MS,
    later: NOW + 1,
  });
  reconciler.flush.mockImplementation((live: () => object[]) => live());
  sendDueCalls(step);
  expect(effects).toMatchObject([KILL, ...tasks.map((action) => ({ action }))]);
});

test("a step handles a bounded number of checks, and a container whose backoff is over starts to wait", () => {
  const { step, checks, waiting } = stepWith({ goal: "restart" });
  for (let at = 1; at <= CHECKS_PER_STEP_MAX; at++) checks.set(`${at}`, 0);
  runChecks(step);
  expect([[...checks.keys()], [...waiting.keys()]]).toEqual([[`${CHECKS_PER_STEP_MAX}`, "c"], ["c"]]);
});

test.each([
  [{}, {}, 9_000, WAIT_CHECK_MS_MIN],
  [{ goal: "restart" }, {}, 9_000, 9_000],
  [{}, { isQueued: true }, 90_000, WAIT_CHECK_MS_MAX],
])("only a wait that may be long is checked less often: %j %j", (container, wait, waitedMs, intervalMs) => {
  const { step, checks } = stepWith(container, { since: NOW - waitedMs, ...wait });
  runChecks(step);
  expect(checks.get("c")).toBe(NOW + intervalMs);
});

test.each([
  [PLACEMENT_WAIT_MS / 2, 0, false, false],
  [PLACEMENT_WAIT_MS - 1, 0, true, false],
  [PLACEMENT_WAIT_MS, 0, true, true],
  [WAIT_CHECK_MS_MAX - 1, NOW, true, false],
  [WAIT_CHECK_MS_MAX, NOW, true, true],
])(
  "after %i ms, with the last launch at %i, it revives (%s) and reports (%s)",
  (waitedMs, progressAt, revives, isOverdue) => {
    const { step, effects, offerControl } = stepWith({}, { since: NOW - waitedMs }, progressAt);
    runChecks(step);
    expect(offerControl.requestAgain.mock.calls).toEqual(revives ? [["shop"]] : []);
    expect(effects).toEqual(isOverdue ? [{ kind: "overdue", id: "c", role: "shop", waitedMs }] : []);
  },
);

test("a wait for files probes both agents, and a wait for another container has its reason", () => {
  const moved = stepWith({ formerHome: { agentId: "a0" }, layerAgentId: "a1" }, { since: 0 });
  const joining = stepWith(
    { goal: "start", definition: { ...DEFINITION, networkContainerId: "other" } },
    { since: 0 },
  );
  for (const { step } of [moved, joining]) runChecks(step);
  expect(moved.reconciler.request.mock.calls.flat()).toMatchObject([
    { agentId: "a1" },
    { agentId: "a0", taskId: expect.stringMatching(/^c-former/) },
  ]);
  expect([moved.effects, joining.effects]).toMatchObject([
    [{ kind: "moved-layer", id: "c" }],
    [{ reason: expect.stringContaining("non running container") }],
  ]);
});

test("a removal kills the task at once, and leaves a record for the layer on each agent", async () => {
  const world = new DockerWorld({ agents: 1 });
  void world.run("c");
  await world.advance(2_000);
  const { state } = world.core;
  const container = { ...state.containers.get("c"), formerHome: { agentId: "a0" } };
  const step = { state, nowMs: NOW, writes: [], effects: [], outcomes: [], builder: { volumesOf: () => [] } };
  removeContainer(step as never, container as never);
  const task = { taskId: container.task?.id, agentId: "a1" };
  expect([...state.leftovers.values()]).toEqual([
    { id: "c-a0", agentId: "a0", layer: "c" },
    { id: "c", ...task },
  ]);
  expect(step.effects).toContainEqual({
    kind: "call",
    action: { kind: "kill", ...task, graceSeconds: 0, reason: { cause: "deleted" } },
  });
  expect(step.effects).toContainEqual({
    kind: "event",
    event: expect.objectContaining({ action: "destroy" }),
  });
  expect(step.outcomes).toEqual([["c", { kind: "removed" }]]);
});
