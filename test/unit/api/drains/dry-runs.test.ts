// A dry run that takes several requests.

import { expect, test } from "vitest";
import type { DrainedAgent } from "../../../../src/api/drains/data-plan.ts";
import { DryRuns } from "../../../../src/api/drains/dry-runs.ts";
import { DRY_RUN_IDLE_MS_MAX, DRY_RUN_PROGRESS_MS } from "../../../../src/contract/drains/limits.ts";
import type { VolumeInfo } from "../../../../src/contract/named-volumes.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";

/** Each check without a target starts a pull on another agent, which has failed by the next check. */
function slowlyFailing() {
  const rig = { nowMs: 0, pulls: 0 };
  const volume = { name: "db", owner: "", agentId: "here", users: [] } as unknown as VolumeInfo;
  const agent: DrainedAgent = {
    id: "here",
    volumes: async () => [volume],
    volume: async () => volume,
    persistentVolumes: async () => [],
    batchTasks: async () => [],
    countRunning: async () => 0,
    async checkMove(key, target) {
      if (target !== undefined) return `${target} cannot pull postgres.`;
      const agentId = `agent-${++rig.pulls}`;
      return { volumes: [key], agentId, hostname: agentId, pending: { step: "target", reason: "pulling" } };
    },
  };
  return { rig, agent, runs: new DryRuns({ monotonicMs: () => asMillis(rig.nowMs) }) };
}

test("the next request reports the failure of the target that the previous one chose", async () => {
  const { rig, agent, runs } = slowlyFailing();
  expect(await runs.plan(agent, {})).toMatchObject({ kind: "check" });
  expect(await runs.plan(agent, {})).toMatchObject({
    stays: ["Volume db stays on the agent. agent-1 cannot pull postgres."],
  });
  expect(rig.pulls).toBe(1);
});

test("a dry run starts afresh with other options, after a pause, and after its result", async () => {
  const { rig, agent, runs } = slowlyFailing();
  await runs.plan(agent, {});
  await runs.plan(agent, { markGone: true });
  expect(rig.pulls).toBe(2);
  rig.nowMs += DRY_RUN_IDLE_MS_MAX + 1;
  await runs.plan(agent, { markGone: true });
  expect(rig.pulls).toBe(3);
  await runs.plan(agent, { markGone: true });
  await runs.plan(agent, { markGone: true });
  expect(rig.pulls).toBe(4);
});

test("a dry run with many volumes reports its progress, and checks each volume once", async () => {
  const { rig, agent, runs } = slowlyFailing();
  const volumes = Array.from({ length: 25 }, (_, at) => ({ name: `db${at}`, owner: "", agentId: "here" }));
  const checked: string[] = [];
  const full: DrainedAgent = {
    ...agent,
    volumes: async () => volumes as VolumeInfo[],
    async checkMove(key) {
      rig.nowMs += DRY_RUN_PROGRESS_MS / 10;
      checked.push(key.name);
      return { volumes: [key], agentId: "there", hostname: "there" };
    },
  };
  expect(await runs.plan(full, {})).toMatchObject({ kind: "check", detail: "10 of 25 are checked" });
  expect(await runs.plan(full, {})).toMatchObject({ kind: "check", detail: "20 of 25 are checked" });
  expect(await runs.plan(full, {})).toMatchObject({ moves: { length: 25 } });
  expect(checked).toEqual(volumes.map(({ name }) => name));
});
