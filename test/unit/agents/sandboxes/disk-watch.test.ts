// With disk enforcement enabled, a container that exceeds its disk allocation is killed.
import { expect, test } from "vitest";
import { Rig, runCommand } from "../rig/rig.ts";

const MEBIBYTE = 1024 * 1024;
const disk = { name: "disk", type: "SCALAR", scalar: { value: 10 } } as const;
async function startRig(diskWatchMs?: number): Promise<Rig> {
  const rig = new Rig(diskWatchMs === undefined ? {} : { settings: { diskWatchMs } });
  await rig.startAgent();
  await rig.run(runCommand("within", "run", { resources: [{ ...disk, scalar: { value: 20 } }] }));
  await rig.run(runCommand("over", "run", { resources: [disk] }));
  await rig.run(runCommand("without", "run"));
  rig.machine.diskBytes = 10 * MEBIBYTE + 1;
  return rig;
}

test("fails a task that exceeds its disk allocation and leaves the others running", async () => {
  const rig = await startRig(15_000);
  await rig.clock.advance(14_000);
  expect(rig.master.states("over")).toEqual(["TASK_STARTING", "TASK_RUNNING"]);
  await rig.clock.advance(2_000);
  expect(rig.master.statuses("over").at(-1)).toMatchObject({
    state: "TASK_FAILED",
    reason: "REASON_CONTAINER_LIMITATION_DISK",
    limitation: { resources: [disk] },
  });
  for (const id of ["within", "without"]) expect(rig.master.states(id).at(-1)).toBe("TASK_RUNNING");
});

test("does not enforce disk limits unless configured", async () => {
  const rig = await startRig();
  await rig.clock.advance(60_000);
  expect(rig.master.states("over").at(-1)).toBe("TASK_RUNNING");
});
