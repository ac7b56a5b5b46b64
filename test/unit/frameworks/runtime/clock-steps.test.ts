// A step of the wall clock, or a new leader whose clock differs, changes no duration in any core.
import { describe, expect, it } from "vitest";
import { StoreWriter } from "../../../../src/frameworks/runtime/store-writer.ts";
import { openTermClock } from "../../../../src/frameworks/runtime/term-clock.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";
import { MemoryStore } from "../../../support/memory-store.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";
import { DockerWorld } from "../docker/core/world.ts";
import { JobsWorld, job, RESTART_ON_FAILURE, schedule } from "../jobs/world.ts";
import { World } from "../services/core/world.ts";
import { app } from "../services/placement/samples.ts";

const HOUR_MS = 3_600_000;

describe.each([
  [-HOUR_MS, "steps"],
  [HOUR_MS, "steps"],
  [-HOUR_MS, "fails over"],
  [HOUR_MS, "fails over"],
] as const)("a clock that is off by %i ms after the leader %s", (offsetMs, event) => {
  function change(world: World): void {
    world.wallOffsetMs += offsetMs;
    if (event === "steps") return;
    world.kill();
    world.start();
  }

  it("neither extends nor ends a service's backoff, and shows wall time", async () => {
    const world = new World();
    await world.change({ "/web": app({ id: "/web", backoffSeconds: 30, backoffFactor: 1 }) });
    await world.settle();
    // The second backoff starts under the changed clock.
    for (const _ of [1, 2]) {
      world.cluster.setTaskState(world.tasksOf("/web")[0]?.info.task_id.value ?? "", "TASK_FAILED");
      await world.clock.advance(5_000);
      change(world);
      await world.runUntilSettled(world.services.handle({ kind: "time" }));
      await world.clock.advance(20_000);
      expect(world.tasksOf("/web")).toHaveLength(0);
      await world.clock.advance(15_000);
      expect(world.tasksOf("/web")).toHaveLength(1);
    }
    const [instance] = world.services.state().instances.values();
    expect(Math.abs((instance?.since ?? 0) - world.clock.wallMs() - world.wallOffsetMs)).toBeLessThan(60_000);
  });

  it("rolls a deployment back on time, to a newer version", async () => {
    const world = new World();
    const web = () => world.services.state().desired.specs.get("/web")?.definition;
    await world.change({ "/web": app({ id: "/web", cpus: 0.1 }) });
    await world.settle();
    await world.change({
      "/web": app({ id: "/web", cpus: 900, labels: { TEPUI_ROLLBACK_AFTER_SECONDS: "60" } }),
    });
    const version = web()?.version ?? "";
    change(world);
    await world.clock.advance(50_000);
    expect(web()).toMatchObject({ cpus: 900 });
    await world.clock.advance(11_000);
    expect(web()).toMatchObject({ cpus: 0.1 });
    const next = await world.change({ "/other": app({ id: "/other" }) });
    expect(next.ok && next.value.version > version).toBe(true);
  });

  it("retries a job on time, and runs no occurrence twice", async () => {
    const world = new JobsWorld({ behave: () => ({ seconds: 0, fails: true }) });
    const restart = { ...RESTART_ON_FAILURE, retries: 1, backoffSeconds: 60 };
    void world.jobs?.define(job("retry", { run: { restart } }), "create");
    void world.jobs?.define(job("cron", { schedules: [schedule("* * * * *")] }), "create");
    await world.advance(125);
    void world.jobs?.start("retry");
    await world.advance(5);
    world.wallOffsetMs = offsetMs;
    if (event === "fails over") {
      world.crash();
      world.start();
    }
    const attempts = () => world.launches.filter((id) => id === "retry").length;
    await world.advance(45);
    expect(attempts()).toBe(1);
    await world.advance(20);
    expect(attempts()).toBe(2);
    void world.jobs?.start("retry");
    await world.advance(1);
    const runs = [...world.runs.values()];
    const occurrences = runs.flatMap(({ cause }) => (cause.kind === "schedule" ? cause.at : []));
    expect(new Set(occurrences).size).toBe(occurrences.length);
    expect(occurrences.length > 2).toBe(offsetMs > 0);
    const timestamps = runs.map(({ id }) => id.slice(0, 14));
    expect(timestamps).toEqual(timestamps.toSorted());
    expect(Math.abs((runs.at(-1)?.createdAt ?? 0) - world.nowMs())).toBeLessThan(2_000);
  });

  it("restarts a container on time", async () => {
    const world = new DockerWorld();
    await world.advance(100);
    void world.run("web", { restart: "always", runMs: 0 });
    await world.advance(20_000);
    expect(world.get("web")).toMatchObject({ status: "restarting", restartDelayMs: 12_800 });
    world.wallOffsetMs = offsetMs;
    if (event === "fails over") world.failOverFramework();
    void world.run("other");
    await world.advance(2_000);
    expect(world.runsOf("web")).toHaveLength(8);
    await world.advance(10_000);
    expect(world.runsOf("web")).toHaveLength(9);
    expect(world.get("web")).toMatchObject({ restartDelayMs: 25_600 });
    expect(Math.abs((world.get("web")?.startedAt ?? 0) - world.nowMs - offsetMs)).toBeLessThan(10_000);
  });
});

it("continues steady time in a term with another wall clock, also after the cluster clock lost time", async () => {
  const real = new VirtualClock();
  let lostMs = 0;
  const store = Object.assign(new MemoryStore(), { clusterTimeMs: async () => real.monotonicMs() - lostMs });
  let term = 0;
  async function start(offsetMs: number) {
    const local = { ...real.ofProcess().clock, wallMs: () => asMillis(real.wallMs() + offsetMs) };
    return await openTermClock(local, store, await StoreWriter.claim(store, ++term));
  }
  await start(0);
  await real.advance(600_000);
  const second = await start(HOUR_MS);
  expect(second.clock.now()).toEqual({ nowMs: real.wallMs(), wallMs: real.wallMs() + HOUR_MS });
  lostMs = 500_000;
  await second.saveOffset();
  expect((await start(-HOUR_MS)).clock.now().nowMs).toBe(real.wallMs());
});
