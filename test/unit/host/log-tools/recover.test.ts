// Recovering a single-master cluster from a surviving log: the report is accurate, the backup precedes any change, and
// the data is preserved.

import { cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { exportLog } from "../../../../src/host/log-tools/export-import.ts";
import { stateBefore } from "../../../../src/host/log-tools/log-dir.ts";
import { inspectSurvivor, recoverAsSoleVoter } from "../../../../src/host/log-tools/recover.ts";
import { restoreLog } from "../../../../src/host/log-tools/restore.ts";
import { verifyLog } from "../../../../src/host/log-tools/verify.ts";
import { createNodeDisk } from "../../../../src/host/node/disk.ts";
import { asId, type MemberId } from "../../../../src/kernel/ids.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { openLog } from "../../../../src/log/index.ts";
import { decodeMembershipEntry } from "../../../../src/raft/index.ts";

const self = asId<MemberId>("m1");
const contact = { raftAddress: "h:1", apiAddress: "h:2" };
let dir = "";

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-recover-"));
  await cp(join(import.meta.dirname, "../../../histories/v3"), dir, { recursive: true });
});

afterEach(() => rm(dir, { recursive: true }));

async function contentOf(directory: string): Promise<Record<string, string>> {
  const all: Record<string, string> = {};
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) Object.assign(all, prefixed(entry.name, await contentOf(path)));
    else all[entry.name] = (await readFile(path)).toString("base64");
  }
  return all;
}

function prefixed(name: string, all: Record<string, string>): Record<string, string> {
  return Object.fromEntries(Object.entries(all).map(([key, value]) => [`${name}/${key}`, value]));
}

/** Opens the log as the master's next start would. */
async function reopened() {
  const { log, hardState, entries, snapshot } = await openLog({
    disk: createNodeDisk(dir),
    directory: "log",
  });
  await log.close();
  const last = entries.at(-1);
  return {
    hardState,
    last,
    snapshot,
    membership: last === undefined ? null : decodeMembershipEntry(last.payload),
  };
}

it("reports the log's content without changing it", async () => {
  const before = await contentOf(join(dir, "log"));
  const survivor = await inspectSurvivor(dir);
  expect(survivor).toMatchObject({ lastIndex: 913, lastTerm: 3, damage: [] });
  expect(survivor.committedIndex).toBeGreaterThanOrEqual(151);
  expect(survivor.membership?.voters).toEqual(["m1", "m2"]);
  expect(survivor.frameworks).toBeGreaterThan(0);
  expect(survivor.agents).toBeGreaterThan(0);
  expect(await contentOf(join(dir, "log"))).toEqual(before);
});

it("makes the member the only voter in a higher term, after a backup", async () => {
  const before = await contentOf(join(dir, "log"));
  const old = (await inspectSurvivor(dir)).membership?.groupId;
  const { index, term, groupId, backup } = await recoverAsSoleVoter(
    dir,
    self,
    contact,
    seededRandom("recover"),
  );
  expect([index, term]).toEqual([914, 4]);
  expect(await contentOf(backup)).toEqual(before);
  const { hardState, last, membership } = await reopened();
  expect(hardState).toEqual({ term: 4, votedFor: self, healing: false });
  expect([last?.index, last?.term]).toEqual([915, 4]);
  const noOtherMembers = { outgoing: [], learners: [] };
  expect(membership).toEqual({ voters: [self], ...noOtherMembers, contacts: { [self]: contact }, groupId });
  expect(groupId).toMatch(/^[0-9a-f]{32}$/);
  expect(groupId).not.toBe(old);
  expect((await verifyLog(dir)).problems).toEqual([]);
  expect(await contentOf(backup)).toEqual(before);
});

it.each(["v3", "v10"])(
  "restores a backup of %s identically on every master, with a record of the restore",
  async (name) => {
    const file = join(dir, "backup");
    await exportLog(join(import.meta.dirname, "../../../histories", name), file);
    const members = [{ id: self, ...contact }];
    const restored = [];
    for (const [each, revokesTokens] of [
      ["a", false],
      ["b", false],
      ["c", true],
    ] as const)
      restored.push(await restoreLog(file, join(dir, each), members, { revokesTokens }));
    expect(await contentOf(join(dir, "a"))).toEqual(await contentOf(join(dir, "b")));
    expect(new Set(restored.map(({ groupId }) => groupId)).size).toBe(2);
    const state = await stateBefore(join(dir, "c"), (restored[2]?.index ?? 0) + 2);
    expect(state).toMatchObject({ format: 11, restore: { revision: 0 }, tokens: new Map() });
  },
);

it("reports corruption and recovers the entries before it", async () => {
  const name = (await readdir(join(dir, "log"))).find((each) => each.endsWith(".log")) as string;
  const path = join(dir, "log", name);
  const bytes = await readFile(path);
  bytes[60_000] = (bytes[60_000] as number) ^ 1;
  await writeFile(path, bytes);
  const survivor = await inspectSurvivor(dir);
  expect(survivor.damage).toEqual([expect.stringContaining(name)]);
  expect(survivor.lastIndex).toBeLessThan(913);
  const { index, backup } = await recoverAsSoleVoter(dir, self, contact, seededRandom("recover"));
  expect(index).toBe(survivor.lastIndex + 1);
  expect(Buffer.compare(await readFile(join(backup, name)), bytes)).toBe(0);
  expect(await reopened()).toMatchObject({ hardState: { healing: false }, membership: { voters: [self] } });
});

it("falls back to the previous snapshot if the newest is corrupt", async () => {
  const before = await inspectSurvivor(dir);
  const damaged = "0000000000000391-0000000000000003.snap";
  await writeFile(join(dir, "log", damaged), "no snapshot");
  const survivor = await inspectSurvivor(dir);
  expect(survivor).toEqual({ ...before, damage: [expect.stringContaining(damaged)] });
  expect((await recoverAsSoleVoter(dir, self, contact, seededRandom("recover"))).index).toBe(
    before.lastIndex + 1,
  );
  expect((await reopened()).snapshot?.index).toBe(151);
});

it("fails if no intact snapshot precedes the entries, since all would be dropped", async () => {
  const only = (await readdir(join(dir, "log"))).find((each) => each.endsWith(".snap")) as string;
  await writeFile(join(dir, "log", only), "no snapshot");
  await expect(inspectSurvivor(dir)).rejects.toThrow(only);
});

it("fails if there is no log", async () => {
  await rm(join(dir, "log"), { recursive: true });
  await expect(inspectSurvivor(dir)).rejects.toThrow("not a log directory");
});
