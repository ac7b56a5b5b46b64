// A backup of a Ceph volume reads an intact snapshot, and the agent removes only the snapshots of backups.
// Guards: data.
import { expect, test, vi } from "vitest";
import type { RbdVolume } from "../../../../src/agents/volumes/rbd/assignments.ts";
import type { BlockImage } from "../../../../src/agents/volumes/rbd/block-storage.ts";
import { snapshotSteps } from "../../../../src/agents/volumes/rbd/host/snapshots.ts";
import { RBD_SWEEP_DELAY_MS } from "../../../../src/agents/volumes/rbd/limits.ts";
import { Snapshots } from "../../../../src/agents/volumes/rbd/snapshots.ts";
import { silentLogger } from "../../../../src/kernel/ports.ts";
import type { CephAccess } from "../../../../src/kernel/volumes/rbd.ts";
import { ACCESS, IMAGE } from "../rig/rbd.ts";
import { VirtualClock } from "../rig/virtual-clock.ts";

const RECORD = {
  path: "db",
  phase: "ready",
  rbd: { assignment: { pool: "rbd", image: IMAGE } },
} as RbdVolume;

function start(cephAccess: CephAccess | string = ACCESS) {
  const [clock, clones] = [new VirtualClock(), new Set<string>()];
  const settings = { absoluteVolume: (path: string) => `/volumes/${path}` };
  const core = { cephAccess, settings, volumes: new Map([[RECORD.path, RECORD]]) };
  const storage = { describe: async (_: CephAccess, { name }: BlockImage) => (clones.has(name) ? {} : null) };
  const snapshots = new Snapshots({ core, storage, clock, logger: silentLogger } as never, {
    async mount(_access, { pool }, { id }) {
      clones.add(id);
      return { pool, name: id };
    },
    unmount: async () => undefined,
    removeAll: async () => clones.clear(),
  });
  const backUp = (work: (dir: string) => unknown = (dir) => dir) =>
    snapshots.use(RECORD, new AbortController().signal, async (dir) => work(dir));
  return { clock, clones, snapshots, backUp };
}

test("a backup fails if another agent has removed its snapshot meanwhile", async () => {
  const { clones, backUp } = start();
  expect([await backUp(), clones.size]).toEqual(["/volumes/db-backup", 0]);
  await expect(backUp(() => clones.clear())).rejects.toThrow("the snapshot was removed during the backup");
});

test("a backup fails with the reason why the agent has no access to Ceph", async () => {
  const { clones, backUp } = start("the key is missing");
  await expect(backUp()).rejects.toThrow("the key is missing");
  expect(clones.size).toBe(0);
});

test("the sweeps end once the leftovers are removed", async () => {
  const { clock, clones, snapshots } = start();
  const timers = vi.spyOn(clock, "after");
  clones.add("leftover");
  snapshots.sweepLater(RECORD);
  await clock.advance(3 * RBD_SWEEP_DELAY_MS);
  expect([clones.size, timers.mock.calls.length]).toEqual([0, 1]);
});

test("a stopped agent schedules no sweep", () => {
  const { clock, snapshots } = start();
  const timers = vi.spyOn(clock, "after");
  snapshots.stop();
  snapshots.sweepLater(RECORD);
  expect(timers).not.toHaveBeenCalled();
});

test("a sweep spares an operator's snapshots and the images of the same names", async () => {
  const listed = [
    { name: "before-upgrade" },
    { name: "tepui-backup-a" },
    { name: "trashed-1", namespace: { original_name: "tepui-backup-b" } },
    { name: "trashed-2", namespace: { original_name: "template" } },
  ];
  const removed: unknown[] = [];
  const run = async (argv: readonly string[]) => {
    if (argv[2] === "rm") removed.push(argv.at(-1));
    return JSON.stringify(listed);
  };
  const storage = { remove: async (_: CephAccess, { name }: BlockImage) => void removed.push(name) };
  await snapshotSteps({ run }, storage as never).removeAll(ACCESS, { pool: "rbd", name: IMAGE });
  expect(removed).toEqual(["tepui-backup-a", `rbd/${IMAGE}@tepui-backup-a`, "tepui-backup-b"]);
});
