// The process runtime's on-disk container records.
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readStat } from "../../../../../src/agents/runtimes/proc.ts";
import { openRecordStore } from "../../../../../src/agents/runtimes/process/records.ts";
import { assertDefined } from "../../../../../src/kernel/assert.ts";
import { asId, type ContainerId } from "../../../../../src/kernel/ids.ts";

test("creates a container's directory once, reads it back and removes it with all its contents", async () => {
  const directory = await mkdtemp(join(tmpdir(), "records-"));
  const records = await openRecordStore(directory);
  const record = { version: 1, bootId: "b", cgroups: ["/c"] } as const;
  const ids = ["plain", "with-terminal"].map((id) => asId<ContainerId>(id));
  for (const id of ids) {
    expect(await records.create(id, record, "true")).toBe(true);
    expect(await records.create(id, record, "false")).toBe(false);
    expect(await records.readLaunch(id)).toEqual(record);
    expect(await records.readExit(id)).toBeUndefined();
    await writeFile(join(records.dirOf(id), "exit"), "007\n");
    expect(await records.readExit(id)).toBe(7);
  }
  await mkdir(join(records.dirOf(asId("with-terminal")), "more"));
  for (const id of [...ids, asId<ContainerId>("unknown")]) await records.remove(id);
  expect(await readdir(directory)).toEqual([]);
  await rm(directory, { recursive: true });
});

test("identifies the shim by its PID and a start time no later than the command's", async () => {
  const directory = await mkdtemp(join(tmpdir(), "records-"));
  const records = await openRecordStore(directory);
  const id = asId<ContainerId>("c");
  await records.create(id, { version: 1, bootId: "b", cgroups: [] }, "true");
  const own = assertDefined(await readStat(process.pid), "this process must be in /proc");
  for (const [lateTicks, startTicks] of [
    [0, own.startTicks],
    [5, own.startTicks],
    [-5, `${Number(own.startTicks) - 5}`],
  ] as const) {
    const line = (pid: number) => `${pid} (sh) S${" 0".repeat(18)} ${Number(own.startTicks) + lateTicks}\n`;
    await writeFile(join(records.dirOf(id), "started"), line(1) + line(own.pid));
    expect((await records.readStarted(id))?.shim).toEqual({ pid: own.pid, startTicks });
  }
  await rm(directory, { recursive: true });
});
