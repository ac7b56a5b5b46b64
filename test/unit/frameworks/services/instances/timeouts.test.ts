// The exact times at which an instance is killed again, given up or replaced.
import { expect, test } from "vitest";
import { newCore } from "../../../../../src/frameworks/services/core/core.ts";
import { putInstance } from "../../../../../src/frameworks/services/core/instances/instances.ts";
import { checkTimeouts } from "../../../../../src/frameworks/services/core/instances/timeouts.ts";
import { KILL_RETRY_MS } from "../../../../../src/frameworks/services/core/limits.ts";
import type { Instance, RunSpec } from "../../../../../src/frameworks/services/model.ts";
import { seededRandom } from "../../../../../src/kernel/random.ts";
import { app, instance, placeAt, pod, VERSION } from "../placement/samples.ts";

const NEVER = Number.POSITIVE_INFINITY;
const WITH_VOLUME = { place: placeAt("h1", { volumes: [{ containerPath: "data", persistenceId: "p" }] }) };

/** The instance has had its condition since 1,000 ms. @param spec undefined if its version is unknown */
function setUp(spec: RunSpec | undefined, fields: Partial<Instance>) {
  const core = newCore(seededRandom(1), {} as never);
  const first = instance({
    since: 1_000,
    tasks: { "": { id: "t", hostPorts: [], ipAddresses: [] } },
    ...fields,
  });
  core.state.specs.set(first.specId, spec ?? app());
  if (spec !== undefined) core.state.putVersion(first.specId, VERSION, spec);
  putInstance(core, first);
  core.actions.length = 0;
  const current = () => core.state.instances.get(first.id);
  const checkAt = (nowMs: number) =>
    checkTimeouts(Object.assign(core, { nowMs, wallMs: nowMs }), current() ?? first);
  return { core, current, checkAt };
}

test("a kill waits for the shutdown delay, and is repeated after the grace period", () => {
  const spec = app({ taskKillGracePeriodSeconds: 5, labels: { TEPUI_SHUTDOWN_DELAY_SECONDS: "2" } });
  const { core, checkAt } = setUp(spec, { condition: "Killing" });
  const again = 8_000 + KILL_RETRY_MS;
  expect([2_999, 3_000, again - 1, again].map((at) => [checkAt(at), core.actions.length])).toEqual([
    [3_000, 0],
    [again, 1],
    [again, 1],
    [again + 5_000 + KILL_RETRY_MS, 2],
  ]);
});

test("without a shutdown delay, the kill is sent even if the clock is behind", () => {
  const { core, checkAt } = setUp(app(), { condition: "Killing" });
  checkAt(0);
  expect(core.actions).toMatchObject([{ kind: "kill", taskId: "t" }]);
});

test("an unreachable instance becomes inactive and is expunged, counted from its loss", () => {
  const { current, checkAt } = setUp(
    app({ unreachableStrategy: { inactiveAfterSeconds: 2, expungeAfterSeconds: 5 } }),
    { condition: "Unreachable" },
  );
  expect([2_999, 3_000, 5_999, 6_000].map((at) => [checkAt(at), current()?.condition])).toEqual([
    [3_000, "Unreachable"],
    [6_000, "UnreachableInactive"],
    [6_000, "UnreachableInactive"],
    [NEVER, undefined],
  ]);
  const unknown = setUp(undefined, { condition: "Unreachable" });
  expect([unknown.checkAt(1_000), unknown.current()]).toEqual([NEVER, undefined]);
});

const DISABLED = app({ unreachableStrategy: "disabled" });
const RESIDENT = app({
  container: { type: "MESOS", volumes: [{ containerPath: "data", mode: "RW", persistent: { size: 1 } }] },
});

test.each<[RunSpec | undefined, Partial<Instance>, object[]]>([
  [DISABLED, {}, [{ reason: "replacement-disabled" }]],
  [DISABLED, { goal: "Stopped" }, []],
  [RESIDENT, WITH_VOLUME, [{ reason: "data-unreachable", about: "h1" }]],
  [undefined, WITH_VOLUME, [{ reason: "data-unreachable" }]],
])(
  "an unreachable instance with data or without a strategy stays, and the reason is recorded: case %#",
  (spec, fields, skips) => {
    const { core, current, checkAt } = setUp(spec, { condition: "Unreachable", ...fields });
    expect([checkAt(1e9), current()?.condition, core.skips.get("/shop/web")?.skips ?? []]).toMatchObject([
      NEVER,
      "Unreachable",
      skips,
    ]);
  },
);

const RELAUNCHING = app({
  residency: { taskLostBehavior: "RELAUNCH_AFTER_TIMEOUT", relaunchEscalationTimeoutSeconds: 2 },
});

test("an instance that cannot return to its volumes in time is replaced, and keeps them", () => {
  const { current, checkAt } = setUp(RELAUNCHING, WITH_VOLUME);
  expect([2_999, 3_000].map((at) => [checkAt(at), current()])).toMatchObject([
    [3_000, { goal: "Running" }],
    [NEVER, { goal: "Stopped", isReplaced: true, ...WITH_VOLUME }],
  ]);
});

test.each<[RunSpec | undefined, Partial<Instance>]>([
  [RELAUNCHING, { ...WITH_VOLUME, goal: "Stopped" }],
  [RELAUNCHING, { ...WITH_VOLUME, condition: "Running" }],
  [RELAUNCHING, { place: placeAt("h1") }],
  [RELAUNCHING, {}],
  [app(), WITH_VOLUME],
  [pod(), WITH_VOLUME],
  [undefined, WITH_VOLUME],
])("no other instance is replaced for waiting: case %#", (spec, fields) => {
  const { current, checkAt } = setUp(spec, fields);
  expect([checkAt(1e9), current()?.isReplaced]).toEqual([NEVER, undefined]);
});
