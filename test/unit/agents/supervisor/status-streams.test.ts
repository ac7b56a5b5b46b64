// Status updates reach the master in order, one at a time, and are retried until acknowledged.
import { expect, test } from "vitest";
import { FRAMEWORK, Rig, runCommand } from "../rig/rig.ts";

async function silentMaster(): Promise<Rig> {
  const rig = new Rig();
  rig.master.acknowledges = false;
  await rig.startAgent();
  return rig;
}

function sent(rig: Rig): readonly string[] {
  return rig.master.statuses("t").map(({ state }) => state);
}

test("sends the next update only after the previous one is acknowledged", async () => {
  const rig = await silentMaster();
  await rig.run(runCommand("t", "exit:0"));
  expect(sent(rig)).toEqual(["TASK_STARTING"]);
  for (const state of ["TASK_RUNNING", "TASK_FINISHED"]) {
    rig.master.acknowledge(rig.master.statuses("t").at(-1) ?? expect.fail(), FRAMEWORK);
    await rig.clock.advance(10);
    expect(sent(rig).at(-1)).toBe(state);
  }
});

test("includes the task's latest state with each update", async () => {
  const rig = await silentMaster();
  await rig.run(runCommand("t", "exit:0:5"));
  await rig.clock.advance(10_000);
  const frame = rig.master.frames.filter(({ kind }) => kind === "status").at(-1);
  expect(frame).toMatchObject({ status: { state: "TASK_STARTING" }, latestState: "TASK_FINISHED" });
});

test("reports a terminal state promptly, even if earlier updates are unacknowledged", async () => {
  const rig = await silentMaster();
  await rig.run(runCommand("t", "exit:0:5"));
  await rig.clock.advance(1_000);
  const frame = rig.master.frames.filter(({ kind }) => kind === "status").at(-1);
  expect(frame).toMatchObject({ status: { state: "TASK_STARTING" }, latestState: "TASK_FINISHED" });
});

test("retries after 10 s, 20 s, 40 s and so on, up to 10 min", async () => {
  const rig = await silentMaster();
  const times: number[] = [];
  rig.master.onStatus = () => times.push(rig.clock.monotonicMs());
  await rig.run(runCommand("t", "run"));
  await rig.clock.advance(3 * 3_600_000);
  const gaps = times.slice(1).map((at, index) => at - (times[index] ?? 0));
  expect(gaps.slice(0, 7)).toEqual([10_000, 20_000, 40_000, 80_000, 160_000, 320_000, 600_000]);
  expect(Math.max(...gaps)).toBe(600_000);
});

test("ignores an acknowledgement with a different UUID", async () => {
  const rig = await silentMaster();
  await rig.run(runCommand("t", "run"));
  rig.master.send({ kind: "acknowledge", frameworkId: FRAMEWORK, taskId: "t", uuid: new Uint8Array(16) });
  await rig.clock.advance(10_100);
  expect(sent(rig)).toEqual(["TASK_STARTING", "TASK_STARTING"]);
});

test("ignores a duplicate acknowledgement", async () => {
  const rig = await silentMaster();
  await rig.run(runCommand("t", "run"));
  const [first] = rig.master.statuses("t");
  for (let i = 0; i < 3; i++) rig.master.acknowledge(first ?? expect.fail(), FRAMEWORK);
  await rig.clock.advance(100);
  expect(sent(rig)).toEqual(["TASK_STARTING", "TASK_RUNNING"]);
});

test("resends the unacknowledged update immediately after a registration", async () => {
  const rig = await silentMaster();
  await rig.run(runCommand("t", "run"));
  rig.master.breakConnection();
  await rig.clock.advance(300);
  expect(rig.master.frames.filter(({ kind }) => kind === "register")).toHaveLength(2);
  expect(sent(rig)).toEqual(["TASK_STARTING", "TASK_STARTING"]);
});

test("forgets a task only when its terminal update is acknowledged", async () => {
  const rig = new Rig();
  const agent = await rig.startAgent();
  rig.master.acknowledges = false;
  await rig.run(runCommand("t", "exit:0"));
  expect(agent.status().tasks).toHaveLength(1);
  rig.master.acknowledges = true;
  await rig.clock.advance(30_000);
  expect(agent.status()).toMatchObject({ tasks: [], containers: 0, sandboxesKept: 1 });
});

test("removes a sandbox a week after its container terminated", async () => {
  const rig = new Rig();
  await rig.startAgent();
  await rig.run(runCommand("t", "exit:0"));
  await rig.clock.advance(6 * 86_400_000);
  expect(rig.removedSandboxes).toEqual([]);
  await rig.clock.advance(2 * 86_400_000);
  expect(rig.removedSandboxes).toEqual(rig.sandboxes);
});
