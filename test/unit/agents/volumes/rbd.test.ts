// An agent takes a Ceph volume over, keeps it across restarts, and gives it up, without a second writer or lost data.
import { describe, expect, test } from "vitest";
import { onMountChanged } from "../../../../src/agents/volumes/rbd/assignments.ts";
import { CephTimeoutError } from "../../../../src/agents/volumes/rbd/block-storage.ts";
import {
  RBD_CHECK_MS,
  RBD_DAMAGE_RETRY_MS,
  RBD_FLUSH_MS_MAX,
  RBD_RELEASE_MS_MAX,
  RBD_RETRY_MS_MAX,
} from "../../../../src/agents/volumes/rbd/limits.ts";
import type { CephTask, RbdAssignment } from "../../../../src/kernel/volumes/rbd.ts";
import { bareCore, NOW_MS } from "../rig/bare-core.ts";
import { ACCESS, IMAGE, RbdRig } from "../rig/rbd.ts";
import { FRAMEWORK, runCommand, seconds } from "../rig/rig.ts";

const [FORMER, OTHER] = ["192.0.2.2:0/7", "192.0.2.3:0/8"];
const USED = { "tepui.formatting": FORMER, [`tepui.mounted.${FORMER}`]: "volume db" };
const SETTLE_MS = RBD_RETRY_MS_MAX + 8_000;

/** @param metadata of an image that has a file system */
async function start(assignment: Partial<RbdAssignment> = {}, metadata?: Record<string, string>) {
  const rig = new RbdRig(assignment);
  if (metadata)
    rig.ceph.images.set(IMAGE, { sizeMb: 64, metadata: { ...metadata }, contents: "file system" });
  return Object.assign(rig, { agent: await rig.startAgent() });
}

async function running() {
  const rig = await start();
  await rig.launch("t1");
  expect(rig.stateOf("t1")).toBe("TASK_RUNNING");
  rig.steps.length = 0;
  return Object.assign(rig, { first: rig.client?.address ?? "" });
}

async function idle() {
  const rig = await running();
  rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t1" });
  await rig.clock.advance(5_000);
  return rig;
}

const MAIN_STEPS = ["create", "fence", "attach", "claim", "format", "mount", "unmount", "detach", "remove"];
const order = ({ steps }: RbdRig) => steps.filter((each) => MAIN_STEPS.includes(each)).join(" ");
const metadataOf = ({ ceph }: RbdRig) => ceph.images.get(IMAGE)?.metadata ?? {};

describe("a takeover", () => {
  test("begins only for a task, and mounts after the fence and the claim", async () => {
    const rig = await start({ holder: FORMER, initialized: true }, USED);
    await rig.clock.advance(5_000);
    expect(order(rig)).toBe("");
    rig.acceptsClaims = false;
    await rig.launch("t1");
    expect([order(rig), rig.stateOf("t1")]).toEqual(["fence attach", undefined]);
    expect(metadataOf(rig)).toHaveProperty([`tepui.client.${rig.client?.address}`]);
    rig.acceptsClaims = true;
    await rig.clock.advance(3_000);
    expect([order(rig), rig.stateOf("t1")]).toEqual(["fence attach claim mount", "TASK_RUNNING"]);
  });

  test("waits with a reason while it cannot fence, and delays no other task", async () => {
    const rig = await start({ holder: FORMER }, USED);
    rig.failing.add("fence");
    await rig.launch("t1", 60_000);
    await rig.run(runCommand("other", "run"));
    expect([order(rig), rig.stateOf("t1"), rig.stateOf("other")]).toEqual(["", undefined, "TASK_RUNNING"]);
    expect(rig.problem).toBe(`cannot fence the former holder ${FORMER}: fence failed`);
    rig.failing.clear();
    await rig.clock.advance(SETTLE_MS);
    expect([rig.stateOf("t1"), rig.problem]).toEqual(["TASK_RUNNING", null]);
  });

  test("gives a reachable holder a bounded time to release the volume", async () => {
    const rig = await start({ holder: FORMER, awaitsRelease: true }, USED);
    await rig.launch("t1", RBD_RELEASE_MS_MAX - 1_000);
    expect(order(rig)).toBe("");
    await rig.clock.advance(5_000);
    expect(order(rig)).toBe("fence attach claim mount");
  });

  test.each([
    ["stop", 120_000],
    ["go on for too long", RBD_FLUSH_MS_MAX - 20_000],
  ])("waits for a holder until its heartbeats %s", async (end, durationMs) => {
    const rig = await start({ holder: FORMER, awaitsRelease: true }, USED);
    const beatFor = async (ms: number) => {
      for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 20_000) {
        metadataOf(rig)[`tepui.releasing.${FORMER}`] = `${ms} ${elapsedMs}`;
        await rig.clock.advance(20_000);
      }
    };
    await rig.launch("t1");
    await beatFor(durationMs);
    expect(order(rig)).toBe("");
    await (end === "stop" ? rig.clock.advance(60_000) : beatFor(60_000));
    expect([order(rig), rig.stateOf("t1")]).toEqual(["fence attach claim mount", "TASK_RUNNING"]);
  });

  test("does not count an outage of Ceph against a reachable holder", async () => {
    const rig = await start({ holder: FORMER, awaitsRelease: true }, USED);
    rig.ceph.cutOff.add("here");
    await rig.launch("t1", 100_000);
    rig.ceph.cutOff.clear();
    await rig.clock.advance(RBD_RELEASE_MS_MAX);
    expect(order(rig)).toBe("");
    await rig.clock.advance(2 * RBD_RELEASE_MS_MAX);
    expect(rig.stateOf("t1")).toBe("TASK_RUNNING");
  });

  test("fences a holder that the log does not know, and then uses a new client", async () => {
    const rig = await start({}, { ...USED, [`tepui.client.${OTHER}`]: "9" });
    await rig.launch("t1");
    expect(order(rig)).toBe("attach claim fence unmount detach attach claim mount");
    expect([...rig.ceph.blocklist]).toEqual([OTHER]);
  });

  test.each(["before", "after"])("does not fence a later holder that appears %s its claim", async (when) => {
    const rig = await start({}, USED);
    rig.acceptsClaims = when === "after";
    rig.afterStep = (name) => {
      if (name === (when === "after" ? "claim" : "attach")) metadataOf(rig)[`tepui.client.${OTHER}`] = "6";
    };
    await rig.launch("t1");
    rig.assign(null);
    await rig.clock.advance(5_000);
    expect([[...rig.ceph.blocklist], rig.client, rig.stateOf("t1")]).toEqual([[], undefined, "TASK_KILLED"]);
  });

  test("leaves an image that needs a manual repair detached until the next check", async () => {
    const rig = await start({}, USED);
    const image = Object.assign(rig.ceph.images.get(IMAGE) ?? {}, { errors: "severe" });
    await rig.launch("t1", 60_000);
    expect([order(rig), rig.problem]).toEqual([
      "attach claim unmount detach",
      "its file system needs a manual repair",
    ]);
    image.errors = "repairable";
    await rig.clock.advance(RBD_DAMAGE_RETRY_MS);
    expect([rig.stateOf("t1"), rig.problem]).toEqual(["TASK_RUNNING", null]);
  });

  test.each(Array.from({ length: 16 }, (_, index) => index + 2))(
    "survives a crash after step %i",
    async (count) => {
      const rig = await start();
      rig.afterStep = () => rig.steps.length === count && rig.kill();
      await rig.launch("t1");
      expect(rig.steps).toHaveLength(count);
      await rig.startAgent();
      await rig.clock.advance(8_000);
      expect(rig.stateOf("t1")).toBe("TASK_RUNNING");
      expect(rig.client).toMatchObject({ address: rig.assignment.holder, isMounted: true });
      expect(order(rig)).not.toMatch(/ mount .*format/);
    },
  );
});

describe("formatting", () => {
  test.each([
    ["that only Ceph knows to be used", {}, USED],
    ["that has data but no marks", {}, {}],
    ["that only the log knows to be used", { initialized: true }, { "tepui.formatting": FORMER }],
  ])("spares an image %s", async (_, assignment, metadata) => {
    const rig = await start(assignment, metadata);
    await rig.launch("t1");
    expect(order(rig)).toBe("attach claim mount");
  });

  test("is repeated despite the late mark of a fenced client", async () => {
    const rig = await start({ holder: FORMER }, { "tepui.formatting": FORMER });
    rig.failing.add("endFormat");
    await rig.launch("t1");
    metadataOf(rig)[`tepui.mounted.${FORMER}`] = "volume db";
    rig.failing.clear();
    await rig.clock.advance(SETTLE_MS);
    expect(rig.stateOf("t1")).toBe("TASK_RUNNING");
  });

  test.each([
    [{ initialized: true }, "the image rbd/tepui-1 is missing in Ceph"],
    [{ fsid: "another" }, "the image is in the Ceph cluster another"],
  ])("does not replace a missing image: %j", async (assignment, problem) => {
    const rig = await start(assignment);
    await rig.launch("t1");
    expect([order(rig), rig.problem]).toEqual(["", expect.stringContaining(problem)]);
  });
});

describe("a holder", () => {
  test("keeps its mount through a restart, an outage and the list of local volumes", async () => {
    const rig = await running();
    rig.ceph.cutOff.add("here");
    const agent = await rig.startAgent();
    rig.master.send({ kind: "volumes", registration: "new", asOf: 99, volumes: [] });
    await rig.launch("t2", 120_000);
    expect([order(rig), rig.stateOf("t1"), rig.stateOf("t2")]).toEqual(["", "TASK_RUNNING", "TASK_RUNNING"]);
    expect(agent.status().volumes).toMatchObject([{ phase: "ready" }]);
  });

  test("claims the volume again after a reboot, and offers no data until then", async () => {
    const rig = await idle();
    rig.ceph.losePower("here");
    const agent = await rig.startAgent();
    expect(agent.volumeData("", "db")).toBeUndefined();
    await rig.launch("t2");
    expect([...rig.ceph.blocklist]).toEqual([rig.first]);
    expect([order(rig), rig.stateOf("t2")]).toEqual([expect.stringMatching(/claim mount$/), "TASK_RUNNING"]);
  });

  test("finds out by itself that it is fenced", async () => {
    const rig = await running();
    rig.ceph.blocklist.add(rig.first);
    await rig.clock.advance(RBD_CHECK_MS + 3_000);
    expect(rig.master.statuses("t1").at(-1)?.reason).toBe("REASON_CONTAINER_PREEMPTED");
    await rig.launch("t2");
    expect([order(rig), rig.stateOf("t2")]).toEqual(["unmount detach attach claim mount", "TASK_RUNNING"]);
  });

  test("checks its file system as soon as a task ends, so that the next one gets no broken mount", async () => {
    const rig = await running();
    Object.assign(rig.ceph.images.get(IMAGE) ?? {}, { errors: "repairable" });
    rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId: "t1" });
    await rig.clock.advance(3_000);
    expect(order(rig)).toBe("unmount detach");
    expect(JSON.stringify(rig.reports)).toContain("its file system has errors");
  });

  test("does not ask Ceph about a fence for each task that ends", async () => {
    const rig = await start();
    const taskIds = ["t1", "t2", "t3"];
    for (const taskId of taskIds) await rig.launch(taskId, 0);
    await rig.clock.advance(8_000);
    for (const taskId of taskIds) {
      rig.master.send({ kind: "kill", frameworkId: FRAMEWORK, taskId });
      await rig.clock.advance(2_000);
    }
    const count = (step: string) => rig.steps.filter((each) => each === step).length;
    expect(count("probe")).toBeGreaterThanOrEqual(taskIds.length);
    expect(count("isFenced")).toBe(1);
  });

  test("stops its task when the volume is no longer mounted, and mounts it again for the next", async () => {
    const rig = await running();
    Object.assign(rig.client ?? {}, { isMounted: false });
    await rig.clock.advance(RBD_CHECK_MS + 3_000);
    expect(rig.stateOf("t1")).toBe("TASK_KILLED");
    await rig.launch("t2");
    expect([rig.client?.isMounted, rig.stateOf("t2")]).toEqual([true, "TASK_RUNNING"]);
  });

  test("does not report a failed probe as a stall, for which the leader would move the volume", async () => {
    const rig = await running();
    rig.failing.add("probe");
    await rig.clock.advance(RBD_CHECK_MS + 3_000);
    expect(rig.reports.at(-1)).toEqual({ step: "problem", image: IMAGE, epoch: 5, problem: "probe failed" });
  });

  test("reports once that its mount has outdated settings", async () => {
    const rig = await running();
    rig.reports.length = 0;
    for (const key of [ACCESS.key, "second-key", "third-key"]) {
      rig.access = { ...ACCESS, key };
      rig.assign({});
      await rig.clock.advance(1_000);
    }
    expect(rig.reports).toMatchObject([{ step: "problem", problem: null, isOutdated: true }]);
  });

  test("uses neither its client nor its tasks in a new epoch", async () => {
    const rig = await running();
    rig.assign({ epoch: 9 });
    await rig.launch("t2");
    expect(order(rig)).toBe("unmount detach attach claim mount");
    expect([rig.stateOf("t1"), rig.stateOf("t2")]).toEqual(["TASK_KILLED", "TASK_RUNNING"]);
  });

  test("releases an unlisted volume only once it is detached, and leaves nothing to fence", async () => {
    const rig = await idle();
    rig.failing.add("detach");
    rig.assign(null);
    await rig.clock.advance(5_000);
    expect(rig.assignment.holder).toBe(rig.first);
    rig.failing.clear();
    await rig.clock.advance(SETTLE_MS);
    expect([rig.assignment.holder, rig.agent.status().volumes]).toEqual([null, []]);
    expect(Object.keys(metadataOf(rig))).toEqual(["tepui.formatting", `tepui.mounted.${rig.first}`]);
  });

  test("leaves a client that it had to force out for the next holder to fence", async () => {
    const rig = await idle();
    rig.failing.add("unmount");
    rig.assign(null);
    await rig.clock.advance(RBD_RELEASE_MS_MAX + 2_000);
    rig.failing.clear();
    await rig.clock.advance(SETTLE_MS);
    expect(rig.client).toBeUndefined();
    expect(metadataOf(rig)).toHaveProperty([`tepui.client.${rig.first}`]);
  });

  test("sends heartbeats during a slow release, and does not force it", async () => {
    const rig = await idle();
    const { intercept } = rig.ceph;
    rig.ceph.intercept = (step, apply) =>
      step.name === "unmount" ? Promise.reject(new CephTimeoutError("slow")) : intercept(step, apply);
    const nextHeartbeat = async () => {
      await rig.clock.advance(RBD_RELEASE_MS_MAX);
      return metadataOf(rig)[`tepui.releasing.${rig.first}`];
    };
    rig.assign(null);
    expect(await nextHeartbeat()).toBeDefined();
    expect(await nextHeartbeat()).not.toBe(await nextHeartbeat());
    rig.ceph.intercept = intercept;
    expect(await nextHeartbeat()).toBeUndefined();
    expect([rig.assignment.holder, metadataOf(rig)[`tepui.client.${rig.first}`]]).toEqual([null, undefined]);
  });

  test("sends no heartbeats during a stalled release, so that the next agent does not wait", async () => {
    const rig = await idle();
    const client = Object.assign(rig.client ?? {}, { isStalled: true });
    await rig.clock.advance(2 * RBD_CHECK_MS);
    rig.assign(null);
    await rig.clock.advance(2 * RBD_RELEASE_MS_MAX);
    expect([order(rig), metadataOf(rig)[`tepui.releasing.${rig.first}`]]).toEqual(["", undefined]);
    client.isStalled = false;
    await rig.clock.advance(SETTLE_MS);
    expect([order(rig), rig.assignment.holder]).toEqual(["unmount detach", null]);
  });

  test("releases a moved volume as soon as its task has ended, without another probe", async () => {
    const rig = await start();
    await rig.launch("t1", 8_000, {
      command: { value: "stubborn" },
      kill_policy: { grace_period: seconds(2) },
    });
    rig.steps.length = 0;
    rig.assign(null);
    await rig.clock.advance(5_000);
    expect([order(rig), rig.steps.includes("probe")]).toEqual(["unmount detach", false]);
  });

  test("reports a failed resize as such, and keeps its task", async () => {
    const rig = await running();
    rig.failing.add("grow");
    rig.assign({ sizeMb: 128 });
    await rig.clock.advance(3_000);
    expect([rig.problem, rig.stateOf("t1")]).toEqual([
      "cannot resize it to 128 MB: grow failed",
      "TASK_RUNNING",
    ]);
  });

  test("gives the task of a moved volume its grace period, but only until a fence", async () => {
    const rig = await start();
    await rig.launch("t1", 8_000, {
      command: { value: "stubborn" },
      kill_policy: { grace_period: seconds(600) },
    });
    rig.assign(null);
    await rig.clock.advance(20_000);
    expect([rig.stateOf("t1"), rig.client?.isMounted]).toEqual(["TASK_RUNNING", true]);
    rig.ceph.blocklist.add(rig.client?.address ?? "");
    await rig.clock.advance(8_000);
    expect([rig.stateOf("t1"), rig.client]).toEqual(["TASK_KILLED", undefined]);
  });

  test("releases its volume in a drain", async () => {
    const rig = await running();
    rig.master.send({ kind: "drain", order: { markGone: false } });
    await rig.clock.advance(8_000);
    expect([order(rig), rig.assignment.holder]).toEqual(["unmount detach", null]);
  });

  test.each([true, false])(
    "shuts down after one attempt to release (Ceph responds: %s)",
    async (responds) => {
      const rig = await running();
      if (!responds) rig.ceph.cutOff.add("here");
      void rig.agent.shutdown();
      await rig.clock.advance(40_000);
      expect([rig.exits.length, order(rig)]).toEqual([1, responds ? "unmount detach" : ""]);
    },
  );

  test("grows a mounted volume, also if a restart interrupts that", async () => {
    const rig = await running();
    rig.afterStep = (name) => name === "grow" && rig.kill();
    rig.assign({ sizeMb: 128 });
    await rig.clock.advance(3_000);
    expect([rig.ceph.images.get(IMAGE)?.sizeMb, rig.steps.at(-1)]).toEqual([128, "grow"]);
    rig.afterStep = () => undefined;
    await rig.startAgent();
    await rig.clock.advance(3_000);
    expect([rig.steps.at(-1), order(rig)]).toEqual(["growFileSystem", ""]);
  });
});

test.each([
  ["has been killed", { cause: "kill", killAtMs: NOW_MS }, "ended"],
  ["is in its grace period", { cause: "kill", killAtMs: NOW_MS + 1 }, "running"],
  ["is not being stopped", null, "running"],
])("a container that %s on a blocked volume (%j) counts as %s", (_, ending, phase) => {
  const { core, container, task } = bareCore();
  const path = "volume";
  core.volumes.set(path, { path, phase: "kept", rbd: {} } as never);
  const user = container("c1", { volumes: [path], ending });
  task(user, "t1");
  onMountChanged(core, { kind: "rbd-changed", requestId: 0, path, change: "blocked" });
  expect(user.phase).toBe(phase);
});

test("a request for a Ceph volume gets neither a local one nor the target of a restore", async () => {
  const rig = await start({ isRestoreTarget: true });
  const named = { owner: "", name: "db", initialized: false };
  const volumes = [{ role: "-volumes", id: "db-1", since: 1, source: null, named }];
  rig.master.send({ kind: "volumes", registration: "r", asOf: 1, volumes });
  await rig.launch("t1");
  expect(rig.stateOf("t1")).toBe("TASK_DROPPED");
});

test("a deletion fences the image's clients, and is refused in another Ceph cluster", async () => {
  const rig = await running();
  const ask = async (fsid: string) => {
    const task: CephTask = { do: "delete", fsid, pool: "rbd", image: IMAGE, holder: null };
    const ceph = { ...task, access: ACCESS };
    rig.master.send({ kind: "admission-query", id: 1, ports: [], bytes: 0, images: [], measured: [], ceph });
    await rig.clock.advance(2_000);
    return [
      rig.master.frames.findLast((frame) => frame.kind === "admission-result")?.status,
      rig.ceph.images.size,
    ];
  };
  expect(await ask("another")).toEqual(["refused", 1]);
  expect(await ask(rig.ceph.fsid)).toEqual(["passed", 0]);
  expect(await ask(rig.ceph.fsid)).toEqual(["passed", 0]);
});

test("a search finds only this cluster's unknown images, with their volumes' names", async () => {
  const rig = await running();
  for (const name of ["tepui-2", "tepui-3", "foreign"])
    rig.ceph.images.set(name, { sizeMb: 16, metadata: {}, contents: "nothing" });
  const ceph = {
    do: "find-orphans",
    pool: "rbd",
    prefix: "tepui-",
    known: ["tepui-2"],
    access: ACCESS,
  } as const;
  rig.master.send({ kind: "admission-query", id: 1, ports: [], bytes: 0, images: [], measured: [], ceph });
  await rig.clock.advance(2_000);
  expect(rig.master.frames.findLast((frame) => frame.kind === "admission-result")?.orphans).toEqual({
    count: 2,
    images: [
      { image: IMAGE, sizeMb: 64, volume: "db" },
      { image: "tepui-3", sizeMb: 16 },
    ],
  });
});
