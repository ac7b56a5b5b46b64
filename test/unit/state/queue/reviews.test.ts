// A long queue is reviewed only every few seconds. New demand and freed room do not wait for that.
import { expect, it } from "vitest";
import { FOREVER, Lab } from "./lab.ts";

const idlePassMs = 3_600_000;

/** Both agents are full, 60 runs of two users wait, and a review has just ended. */
async function longQueue(): Promise<Lab> {
  const lab = new Lab({ cpus: [2, 2], preemption: true, idlePassMs });
  await lab.job("first", FOREVER, { cpus: 2, instances: 2 });
  for (let run = 0; run < 60; run++) lab.runJob(`job${run}`, { role: "a", cpus: 2 }, `user${run % 2}`);
  await lab.run(60);
  await lab.job("last", FOREVER, { cpus: 2 });
  return lab;
}

function victimsOf({ cluster }: Lab): readonly string[] {
  return [...cluster.state.preemption.active.values()].flatMap(({ name, victims }) =>
    victims.map(() => name),
  );
}

it.each([
  ["a higher priority", { priority: 1 }],
  ["another team", { role: "b" }],
  ["a gang of another team", { role: "b", gang: true, instances: 2, cpus: 1 }],
])("preempts at once for new demand of %s", async (_, run) => {
  const lab = await longQueue();
  await lab.job("urgent", FOREVER, { cpus: 2, ...run });
  expect(victimsOf(lab)).toEqual(["urgent"]);
});

it("gives freed room to the holder at once, and the hold to the next run", async () => {
  const lab = await longQueue();
  for (const agent of lab.agents) {
    const [holder] = lab.holders();
    agent.kill(() => true, { state: "TASK_FINISHED" });
    await lab.run(0.5);
    expect(lab.launches.at(-1)).toMatchObject({ name: holder, agentId: agent.id });
    expect(lab.holders().map((name) => name === holder)).toEqual([false]);
  }
});

it("searches for blocked demand at once when the policy changes", async () => {
  const lab = await longQueue();
  lab.runJob("urgent", { role: "a", cpus: 2, priority: 1 });
  lab.cluster.submit({ kind: "set-policy", policy: { ...lab.cluster.state.policy, preemption: false } });
  await lab.run(1);
  expect(victimsOf(lab)).toEqual([]);
  lab.cluster.submit({ kind: "set-policy", policy: { ...lab.cluster.state.policy, preemption: true } });
  await lab.run(1);
  expect(victimsOf(lab)).toEqual(["urgent"]);
});

it("gives a team below half of its fair share the free room, instead of a task that it would preempt", async () => {
  const lab = new Lab({ cpus: Array<number>(8).fill(1), preemption: true, idlePassMs });
  await lab.job("past", 500, { role: "b", instances: 8 });
  await lab.run(505);
  await lab.job("light", FOREVER, { instances: 20 });
  await lab.job("heavy", 30, { role: "b", instances: 6 });
  await lab.run(120);
  expect(lab.starts("heavy")).toHaveLength(6);
  expect(lab.victims).toEqual(["light fair-share", "light fair-share"]);
});
