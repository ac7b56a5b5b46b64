// Which snapshots a prune tells restic to forget.
import { expect, test } from "vitest";
import { pruneRepository } from "../../../../src/agents/backups/prune.ts";
import type { Restic } from "../../../../src/agents/backups/restic.ts";

type Stored = { id: string; hostname: string; tags: string[] };
const GROUP = { tag: "tepui-volume", series: ["db"], keep: { last: 1, daily: 7 } };

/** The data has the backup's ID, and the record has that ID in capitals. */
function backup(id: string, bytes?: number, hostname = "db"): Stored[] {
  return [
    { id, hostname, tags: ["tepui-data"] },
    { id: id.toUpperCase(), hostname, tags: ["tepui-volume", `data=${id}`, `bytes=${bytes}`] },
  ];
}

/** Each letter is a snapshot. */
function plan(keep: string | null, remove: string | null) {
  const list = (ids: string | null) => (ids === null ? null : [...ids].map((id) => ({ id })));
  return { keep: list(keep), remove: list(remove) };
}

async function prune(stored: Stored[][], plans: object[] | null, job: object = {}) {
  const commands: string[] = [];
  const snapshots = stored.flat().map((each, at) => ({ ...each, time: new Date(at).toISOString() }));
  const run = async (args: string[]) => {
    commands.push(args.join(" "));
    return args[0] === "snapshots" ? snapshots : plans;
  };
  const restic = { run, json: run, withRetries: (work: () => unknown) => work() } as unknown as Restic;
  await pruneRepository(restic, { do: "prune", groups: [GROUP], deletedIds: [], ...job });
  return {
    commands,
    forgotten: commands.flatMap((each) => each.split("forget --quiet ")[1] ?? []).join(" "),
  };
}

const THREE = [backup("a"), backup("b"), backup("c")];

test("forgets deleted backups before it asks for the retention, and then both halves of the expired ones", async () => {
  expect((await prune(THREE, [plan("B", "A")], { deletedIds: ["c"] })).commands).toEqual([
    "snapshots",
    "forget --quiet c C",
    "forget --dry-run --group-by=host --tag=tepui-volume --host=db --keep-last=1 --keep-daily=7",
    "forget --quiet a A",
    "prune --quiet",
  ]);
});

test("keeps the backups that the masters name, although the retention would remove them", async () => {
  expect((await prune(THREE, [plan("C", "AB")], { keptIds: ["a"] })).forgotten).toBe("b B");
});

test("forgets halves of backups and precopies, but no snapshot of another program", async () => {
  const others = [
    { id: "p", hostname: "db", tags: ["tepui-precopy"] },
    { id: "x", hostname: "laptop", tags: ["photos"] },
  ];
  const stored = [backup("a").slice(0, 1), backup("b").slice(1), backup("c"), others];
  expect((await prune(stored, null)).forgotten).toBe("a B p");
});

test.each([
  ["keeps a snapshot that has appeared meanwhile", plan("BN", "A")],
  ["keeps a backup that was deleted", plan("C", "A")],
  ["keeps nothing", plan(null, "AB")],
  ["removes nothing", plan("AB", null)],
  ["removes an unknown snapshot", plan("AB", "N")],
])("expires nothing by a plan that %s", async (_, each) => {
  expect((await prune(THREE, [each], { deletedIds: ["c"] })).forgotten).toBe("c C");
});

test("keeps the last backup before a volume was emptied, and compares only within a volume", async () => {
  const stored = [backup("a", 9), backup("x", 0, "web"), backup("b", 9), backup("c", 0), backup("d", 0)];
  expect((await prune(stored, [plan("D", "ABC")])).forgotten).toBe("a A c C");
});

test("a group without series covers all snapshots with its tag", async () => {
  const { commands } = await prune([], [], { groups: [{ tag: "masters", series: [], keep: { last: 2 } }] });
  expect(commands[1]).toBe("forget --dry-run --group-by=host --tag=masters --keep-last=2");
});
