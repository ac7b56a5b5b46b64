// On a nearly full disk, the agent stops the container that is filling it.
import { expect, test } from "vitest";
import { diskPressureOf } from "../../../../src/contract/metrics/disk-pressure.ts";
import { Rig, runCommand } from "../rig/rig.ts";

const MB = 1024 * 1024;

/** On a disk of 10,000 MB, `large` holds 5,000 MB and `writer` writes at the rate. */
async function run(freeMb: number, mbPerSecond: number, largeMb = 5_000) {
  const rig = new Rig({ settings: { diskWatchMs: 15_000 } });
  const startMs = rig.clock.monotonicMs();
  const written = () => Math.min(freeMb, ((rig.clock.monotonicMs() - startMs) / 1_000) * mbPerSecond) * MB;
  rig.machine.diskUsage = ({ sandbox }) => (sandbox.includes("writer") ? written() : largeMb * MB);
  rig.diskStatus = () => {
    const space = { sizeBytes: 10_000 * MB, freeBytes: freeMb * MB - written() };
    return { ...space, pressure: diskPressureOf(space) };
  };
  await rig.startAgent();
  for (const id of ["large", "writer"]) await rig.run(runCommand(id, "run"));
  await rig.clock.advance(10_000);
  return ["large", "writer"].map((id) => rig.master.statuses(id).at(-1));
}

const RUNNING = { state: "TASK_RUNNING" };
const EVICTED = {
  state: "TASK_FAILED",
  reason: "REASON_CONTAINER_LIMITATION_DISK",
  message: expect.stringMatching(/^Evicted: the agent's disk has only \d+ MB free/),
};

test("evicts the container that grows, not the largest", async () => {
  expect(await run(900, 20)).toMatchObject([RUNNING, EVICTED]);
});

test("evicts nothing while the disk has room, or is low but fills slowly", async () => {
  expect(await run(4_000, 20)).toMatchObject([RUNNING, RUNNING]);
  expect(await run(900, 1.2)).toMatchObject([RUNNING, RUNNING]);
});

test("on a full disk, evicts a container only if that frees enough", async () => {
  expect(await run(0, 0)).toMatchObject([EVICTED, RUNNING]);
  expect(await run(0, 0, 20)).toMatchObject([RUNNING, RUNNING]);
});
