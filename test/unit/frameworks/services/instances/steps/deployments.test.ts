// The decisions of a running deployment: its canaries, its pauses, its watch, its cancellation and its takeover.
// Guards: nothing.
import { describe, expect, test } from "vitest";
import type { Core } from "../../../../../../src/frameworks/services/core/core.ts";
import {
  planCanaries,
  restartStable,
} from "../../../../../../src/frameworks/services/core/deployments/canaries.ts";
import { cancelDeployment } from "../../../../../../src/frameworks/services/core/deployments/change.ts";
import { rollbackAt } from "../../../../../../src/frameworks/services/core/deployments/deployments.ts";
import {
  recordPause,
  trackStops,
} from "../../../../../../src/frameworks/services/core/deployments/pauses.ts";
import { restored } from "../../../../../../src/frameworks/services/core/deployments/rollback-targets.ts";
import {
  conflictOf,
  outgoingVersion,
  takeOver,
} from "../../../../../../src/frameworks/services/core/deployments/takeover.ts";
import { convergeAll } from "../../../../../../src/frameworks/services/core/instances/converge.ts";
import { stableInstances } from "../../../../../../src/frameworks/services/core/instances/min-healthy-time.ts";
import { lacksSurge } from "../../../../../../src/frameworks/services/core/instances/replace.ts";
import { handleVerdict } from "../../../../../../src/frameworks/services/core/instances/replacement-checks.ts";
import { servingPredecessorOf } from "../../../../../../src/frameworks/services/core/instances/serving.ts";
import {
  MIN_HEALTHY_MS,
  SLOW_STOP_MS,
  UPDATE_WATCH_MS,
} from "../../../../../../src/frameworks/services/core/limits.ts";
import { releaseSpecOf } from "../../../../../../src/frameworks/services/core/releases/release-spec.ts";
import { markHealthy } from "../../../../../../src/frameworks/services/core/state/healthy-versions.ts";
import type { Deployment } from "../../../../../../src/frameworks/services/model.ts";
import { pod } from "../../placement/samples.ts";
import { bareCore, type Fields, ID, idOf, NOTHING, NOW, version } from "./bare-core.ts";

const OLD = { specVersion: "v1" };
const CANARY: Fields = { cmd: "new", labels: { TEPUI_CANARY: "1" } };
const HEALTHY_CANARIES = { canaries: { [ID]: { stableVersion: "v1", healthySince: NOW } } };
const scalingOf = (name: string): Fields => ({
  versionInfo: { lastScalingAt: "", lastConfigChangeAt: name },
});

function amend(core: Core, fields: Partial<Deployment>): Deployment {
  const deployment = { ...core.state.deployments.get("d"), ...fields } as Deployment;
  core.state.deployments.set("d", deployment);
  return deployment;
}

/** The instance "new" of v2 has crashed after it had run for 20 s. */
function crash(core: Core): void {
  const failure = { taskId: `${idOf("new")}.c0.0`, specVersion: "v2", at: NOW };
  core.state.lastFailures.set(ID, { ...failure, streak: { count: 1, stableAfterMs: 60_000 } } as never);
}

describe("canaries", () => {
  test("a scaling keeps their healthy period, and a restart begins it again", () => {
    const { core } = bareCore(CANARY, {});
    amend(core, HEALTHY_CANARIES);
    const specs = [version("v3", { ...CANARY, ...scalingOf("v2"), instances: 2 }), version("v3", CANARY)];
    expect(specs.map((spec) => planCanaries(core, spec))).toEqual([
      HEALTHY_CANARIES.canaries[ID],
      { stableVersion: "v1" },
    ]);
  });

  test("a restart after the promotion adds none, and has no stable version to restart", () => {
    const { core, add, take } = bareCore(CANARY, {});
    add("old", OLD);
    restartStable(core, ID, "v3");
    expect([planCanaries(core, version("v4", CANARY)), take()]).toEqual([undefined, NOTHING]);
  });

  test("not even force promotes them by removing their label", () => {
    const { core } = bareCore(CANARY, {});
    amend(core, HEALTHY_CANARIES);
    const specs = new Map([[ID, version("v3", { cmd: "new" })]]);
    expect(conflictOf(core, specs, new Set(), { force: true })?.reason).toMatch(/would promote them/);
  });

  test("healthy ones stay stable after a failover", () => {
    const { core, v2, add } = bareCore(CANARY, {});
    const canaries = [add("new")];
    core.subscribedAt = NOW;
    expect(stableInstances(core, v2, canaries)).toEqual([]);
    amend(core, HEALTHY_CANARIES);
    expect(stableInstances(core, v2, canaries)).toEqual(canaries);
  });
});

describe("the timeout", () => {
  test.each([
    [{}, NOW + 60_000],
    [{ pausedAt: NOW }, undefined],
    [{ stoppingAt: NOW }, undefined],
  ])("of a deployment with %j ends at %s", (fields, at) => {
    const { core } = bareCore({ labels: { TEPUI_ROLLBACK_AFTER_SECONDS: "60" } }, {});
    expect(rollbackAt(amend(core, fields))).toBe(at);
  });

  test("is paused with one write", () => {
    const { core, take } = bareCore(CANARY, {});
    amend(core, HEALTHY_CANARIES);
    recordPause(core, "d");
    recordPause(core, "d");
    expect(take().saved).toEqual(["deployment"]);
  });

  test.each([
    ["works", 0, false, true],
    ["is still watched", NOW, false, false],
    ["has crashed", 0, true, false],
  ])("and a slow stop, while the new instance %s", (_, since, hasCrashed, isPaused) => {
    const { core, v2, add, progress } = bareCore({}, {});
    add("old", { ...OLD, goal: "Decommissioned", condition: "Killing", since: NOW - SLOW_STOP_MS });
    add("new", { since });
    if (hasCrashed) crash(core);
    trackStops(core, ID, v2);
    expect(progress.stopping.has(ID)).toBe(isPaused);
  });
});

describe("an update", () => {
  test.each([
    [{}, false, UPDATE_WATCH_MS],
    [{ TEPUI_WATCH_SECONDS: "45" }, false, 45_000],
    [{ TEPUI_WATCH_SECONDS: "45" }, true, MIN_HEALTHY_MS],
  ])(
    "with the labels %j, to a version that was healthy (%s), is watched for %d ms",
    (labels, wasHealthy, ms) => {
      const { core, v2, add, take } = bareCore({ labels }, {});
      if (wasHealthy) markHealthy(core, v2);
      stableInstances(core, v2, [add("new", { since: NOW })]);
      expect(take().timers).toEqual([ms]);
    },
  );

  test.each([false, true])(
    "stays open only if its instance has crashed after the watch: %s",
    (hasCrashed) => {
      const { core, add } = bareCore({}, {});
      add("new", { since: NOW - 2 * UPDATE_WATCH_MS });
      if (hasCrashed) crash(core);
      core.dirty.add(ID);
      convergeAll(core, () => false);
      expect(core.state.deployments.has("d")).toBe(hasCrashed);
    },
  );

  test("takes a refusal as final during its surge only if the new version crashes", () => {
    const { core, add } = bareCore({}, {});
    add("old", OLD);
    add("new", { condition: "Staging" });
    core.checks.set(ID, new Map([["key", { askAtMs: 0, isNeeded: true }]]));
    const refuse = () => {
      handleVerdict(core, ID, "key", { status: "refused", reason: "no room" });
      return core.checks.get(ID)?.get("key")?.verdict?.status;
    };
    expect(refuse()).toBe("pending");
    crash(core);
    expect(refuse()).toBe("refused");
  });

  test.each<[string, (core: Core) => unknown]>([
    ["crashes", crash],
    ["gets no offers without a subscription", (core) => Object.assign(core, { isSubscribed: false })],
  ])("does not give up the minimum for a queued instance that %s", (_, change) => {
    const { core, v2, add } = bareCore(
      { upgradeStrategy: { minimumHealthCapacity: 0.5, maximumOverCapacity: 0 } },
      {},
    );
    const queued = [add("new", { condition: "Scheduled" })];
    expect(lacksSurge(core, v2, queued)).toBe(true);
    change(core);
    expect(lacksSurge(core, v2, queued)).toBe(false);
  });

  test("is served by the old version only until a new instance serves", () => {
    const { core, v1, v2, add } = bareCore({}, {});
    add("old", OLD);
    expect(servingPredecessorOf(core.state, v2)).toBe(v1);
    add("new");
    expect(servingPredecessorOf(core.state, v2)).toBeUndefined();
  });

  test("has a release step only with the label, and the step stays on the host's network", () => {
    expect(releaseSpecOf(version("v1"))).toBeUndefined();
    const step = releaseSpecOf(version("v1", { labels: { TEPUI_RELEASE_COMMAND: "migrate" } }));
    expect(step?.definition.networks).toEqual([{ mode: "host" }]);
  });
});

describe("a cancellation", () => {
  test("of one service without an older configuration changes nothing", () => {
    const { core, take } = bareCore({ ...scalingOf("v1"), instances: 2 }, {});
    expect([cancelDeployment(core, "d", { force: false, specId: ID }), take()]).toEqual([undefined, NOTHING]);
  });

  test("with force creates no version", () => {
    const { core } = bareCore({}, {});
    expect([cancelDeployment(core, "d", { force: true })?.version, core.state.deployments.size]).toEqual([
      "v2",
      0,
    ]);
  });

  test("restores a pod without labels as it was", () => {
    expect(restored(pod(), pod({ version: "v2" }))).toEqual(pod());
  });
});

describe("a takeover", () => {
  test("has an outgoing version only while a healthy one has instances", () => {
    const { core, add } = bareCore({}, {});
    const outgoing = () => outgoingVersion(core, version("v3"), undefined)?.definition.version;
    expect(outgoing()).toBeUndefined();
    add("old", OLD);
    expect(outgoing()).toBe("v1");
  });

  test("records no outcome for a service that stays in its deployment", () => {
    const { core, v2 } = bareCore({}, {});
    const other = version("v2", { id: "/other" });
    core.state.putVersion("/other", "v2", other);
    const deployment = amend(core, {
      steps: [[ID, "/other"].map((specId) => ({ action: "RestartApplication", specId }))],
      after: new Map([
        [ID, v2],
        ["/other", other],
      ]),
    });
    core.progress.get("d")?.pending.add("/other");
    const takeover = {
      before: new Map(),
      unfinished: new Map(),
      leaving: new Map([[deployment, new Set(["/other"])]]),
    };
    takeOver(core, takeover, new Map(), { reason: "", rollbackOf: () => undefined });
    const hasOutcome = (id: string) => core.state.versions.get(id)?.get("v2")?.lastDeployment !== undefined;
    expect([ID, "/other"].map(hasOutcome)).toEqual([false, true]);
  });
});
