// Held resources may be used by tasks that do not delay the holder.
import { expect, it } from "vitest";
import { listQueue } from "../../../../src/explain/queue/listing.ts";
import { digest } from "../../../../src/state/snapshot.ts";
import { withOrigin } from "../../../../src/state/visibility/unfiltered.ts";
import { FOREVER, Lab } from "./lab.ts";

/** Two CPUs are free, and held for a task that starts at 100 s. */
async function withHold(roles = {}): Promise<Lab> {
  const lab = new Lab({ cpus: [4], roles });
  await lab.job("first", 100, { cpus: 2, timeLimitSeconds: 100 });
  await lab.job("holder", 50, { cpus: 4, timeLimitSeconds: 50 });
  return lab;
}

it("starts a task whose time limit ends before the holder's start, and no other", async () => {
  const lab = await withHold();
  await lab.job("unlimited", 5);
  await lab.job("long", 5, { timeLimitSeconds: 200 });
  await lab.job("graceful", 5, { timeLimitSeconds: 60, taskKillGracePeriodSeconds: 60 });
  await lab.job("short", 60, { timeLimitSeconds: 60 });
  await lab.run(160);
  const starts = ["short", "holder", "unlimited", "long", "graceful"].flatMap((name) => lab.starts(name));
  expect(starts).toEqual([5, 100, 150, 150, 150]);
  expect(lab.victims).toEqual([]);
});

it("leaves what the holder does not need to any task", async () => {
  const lab = new Lab({ cpus: [4] });
  await lab.job("first", 100, { cpus: 2, timeLimitSeconds: 100 });
  await lab.job("holder", 50, { cpus: 3 });
  await lab.job("endless", FOREVER, { instances: 2 });
  await lab.run(110);
  expect([lab.starts("endless"), lab.starts("holder")]).toEqual([[2], [100]]);
});

it("lets no long task preempt its way into the held resources", async () => {
  const lab = new Lab({ cpus: [4], preemption: true });
  await lab.job("first", 100, { instances: 4, timeLimitSeconds: 100, backfill: true });
  await lab.job("holder", 50, { cpus: 4, timeLimitSeconds: 50 });
  await lab.service("/b/long", {
    role: "b",
    cpus: 1,
    upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
  });
  await lab.run(160);
  expect([lab.victims, lab.starts("holder"), lab.starts("/b/long")]).toEqual([[], [100], [150]]);
});

it("kills a task that ignores its time limit, even without preemption", async () => {
  const lab = await withHold();
  await lab.job("liar", FOREVER, { timeLimitSeconds: 60 }, () => ({ ignoresLimit: true }));
  await lab.run(110);
  expect([lab.victims, lab.starts("holder")]).toEqual([["liar time-limit"], [101]]);
  expect(lab.runOf("liar")?.run.end?.message).toBe("the task exceeded its time limit of 60 s");
});

it.each([{}, { a: { limits: { cpus: 4 } } }])(
  "preempts a task that opted in, which then waits for its turn: %j",
  async (roles) => {
    const lab = await withHold(roles);
    await lab.job("eager", 500, { backfill: true });
    await lab.job("next", 50, { cpus: 4 });
    await lab.run(700);
    expect([lab.victims, lab.starts("holder"), lab.starts("eager")]).toEqual([
      ["eager backfill"],
      [101],
      [2, 151],
    ]);
    expect(lab.runOf("eager")?.run.end?.outcome).toBe("succeeded");
  },
);

it("lists the waiting work with the starts that then occur, and changes nothing", async () => {
  const lab = await withHold();
  await lab.job("gang", 30, { gang: true, instances: 3, timeLimitSeconds: 200 });
  await lab.job("endless", FOREVER, { cpus: 2 });
  await lab.job("last", 5, { cpus: 3 });
  const before = digest(lab.cluster.state);
  const zero = lab.cluster.clock.wallMs() - lab.cluster.now;
  const queue = lab.queue();
  expect(digest(lab.cluster.state)).toBe(before);
  expect(
    queue.map(({ position, name, waitMs, reason, expectedStart }) => [
      position,
      name,
      Math.round(waitMs / 1_000),
      reason.kind,
      expectedStart && Math.floor((expectedStart - zero) / 1_000),
    ]),
  ).toEqual([
    [1, "holder", 4, "holding", 100],
    [2, "gang", 3, "behind", 150],
    [3, "endless", 2, "held", 350],
    [4, "last", 1, "behind", null],
  ]);
  expect(queue[1]?.reason.text).toBe(
    "the gang's 3 tasks start together, and the agents have room for 0; it waits behind holder",
  );
  await lab.run(150);
  expect([lab.starts("holder"), lab.starts("gang")]).toEqual([[100], [150, 150, 150]]);
});

it("names no work that the user may not view", async () => {
  const lab = new Lab({ cpus: [4] });
  await lab.job("first", 100, { role: "b", cpus: 2, timeLimitSeconds: 100 });
  await lab.job("holder", 50, { cpus: 4 });
  await lab.job("mine", 5, { role: "b" });
  const { state, now } = lab.cluster;
  const entries = listQueue(withOrigin(state, { state, canViewWork: ({ role }) => role === "b" }), now);
  expect(entries).toMatchObject([{ name: "mine", position: 2, reason: { kind: "held", ahead: null } }]);
  expect(entries[0]?.reason.text).toMatch(
    /^the free resources are held for other work, until 2026-03-01T00:01:40Z/,
  );
});
