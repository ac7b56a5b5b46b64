// The process runtime's on-disk container records.
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readStat } from "../../../../src/agents/runtimes/proc.ts";
import { openBookkeeping } from "../../../../src/agents/runtimes/process/bookkeeping.ts";
import { present } from "../../../../src/kernel/assert.ts";
import { asId, type ContainerId } from "../../../../src/kernel/ids.ts";

test("creates a container's directory once, reads it back and removes it with all its contents", async () => {
  const directory = await mkdtemp(join(tmpdir(), "books-"));
  const books = await openBookkeeping(directory);
  const record = { version: 1, bootId: "b", cgroups: ["/c"] } as const;
  const ids = ["plain", "with-terminal"].map((id) => asId<ContainerId>(id));
  for (const id of ids) {
    expect(await books.create(id, record, "true")).toBe(true);
    expect(await books.create(id, record, "false")).toBe(false);
    expect(await books.readLaunch(id)).toEqual(record);
    expect(await books.readExit(id)).toBeUndefined();
    await writeFile(join(books.folderOf(id), "exit"), "007\n");
    expect(await books.readExit(id)).toBe(7);
  }
  await mkdir(join(books.folderOf(asId("with-terminal")), "more"));
  for (const id of [...ids, asId<ContainerId>("unknown")]) await books.remove(id);
  expect(await readdir(directory)).toEqual([]);
  await rm(directory, { recursive: true });
});

test("identifies the shim by its PID and a start time no later than the command's", async () => {
  const directory = await mkdtemp(join(tmpdir(), "books-"));
  const books = await openBookkeeping(directory);
  const id = asId<ContainerId>("c");
  await books.create(id, { version: 1, bootId: "b", cgroups: [] }, "true");
  const own = present(await readStat(process.pid), "this process runs");
  for (const [lateTicks, startTicks] of [
    [0, own.startTicks],
    [5, own.startTicks],
    [-5, `${Number(own.startTicks) - 5}`],
  ] as const) {
    const line = (pid: number) => `${pid} (sh) S${" 0".repeat(18)} ${Number(own.startTicks) + lateTicks}\n`;
    await writeFile(join(books.folderOf(id), "started"), line(1) + line(own.pid));
    expect((await books.readStarted(id))?.shim).toEqual({ pid: own.pid, startTicks });
  }
  await rm(directory, { recursive: true });
});
