// The order in which the leader starts backups, checks and prunes, and the reasons that it gives for each wait.
import { expect, test } from "vitest";
import { BackupAgents } from "../../../../src/api/backups/agents.ts";
import { BACKUP_SCAN_MS, PRUNE_HOLD_MS_MAX } from "../../../../src/api/backups/limits.ts";
import { BackupScheduler, type BackupSchedulerOptions } from "../../../../src/api/backups/scheduler.ts";
import type { BackupJobFrame, BackupJobResult } from "../../../../src/contract/backups/frames.ts";
import { backupProblems } from "../../../../src/explain/problems/backups.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import {
  BACKUP_MAINTENANCE_RETRY_MS,
  BACKUP_PRUNE_INTERVAL_MS,
  VOLUME_BACKUP_DEFAULT_AGE_MS_MIN,
} from "../../../../src/state/backups/limits.ts";
import { MAINTENANCE_SCHEDULE } from "../../../../src/state/backups/model.ts";
import { DEFAULT_BACKUPS_SINCE } from "../../../../src/state/backups/types.ts";
import { findNamedVolume } from "../../../../src/state/named-volumes/model.ts";
import { FakeAgent } from "../support/fake-agent.ts";
import { startApi } from "../support/fixture.ts";

const REPOSITORY = { location: "/backups", sealed: "{}", hasMasters: false, exemptsMasters: true } as const;
const settle = () => new Promise((resolve) => setTimeout(resolve, 20));

/** Each of three owners has the volume `data` on the only agent, whose jobs end when the test says so. */
async function start() {
  const { port, master, clock: apiClock } = await startApi({});
  const fake = new FakeAgent(port);
  fake.register();
  await fake.nextOf("registered");
  const agentId = assertDefined([...master.state().agents.keys()][0], "agent");
  // The API's own scheduler never scans, because its clock stands still.
  let nowMs = 0;
  const clock = {
    wallMs: () => apiClock.wallMs() + nowMs,
    monotonicMs: () => nowMs,
    after: () => ({ cancel() {} }),
  };
  const context = { master, clock, random: seededRandom("1") } as unknown as BackupSchedulerOptions;
  const agents = new BackupAgents(context);
  const jobs: BackupJobFrame[] = [];
  agents.connect(agentId, { takesBackups: true }, (frame) => jobs.push(frame));
  const withSnapshots = new Set<string>();
  const volumeReports = { hasSnapshots: ({ owner }: { owner: string }) => withSnapshots.has(owner) };
  const parts = { volumeReports, secrets: { open: () => "{}" }, sizes: { measure() {}, measureAll() {} } };
  const scheduler = new BackupScheduler({
    ...context,
    ...(parts as object),
    agents,
    schedule: MAINTENANCE_SCHEDULE,
  });
  scheduler.start();
  const scan = async (afterMs = 0) => {
    nowMs += afterMs;
    scheduler.scan();
    await settle();
  };
  const finish = async (kind: string, result: BackupJobResult = {}) => {
    await expect.poll(() => jobs.map(({ job }) => job.do)).toContain(kind);
    const [frame] = jobs.splice(
      jobs.findIndex(({ job }) => job.do === kind),
      1,
    );
    agents.receive(agentId, { kind: "backup-result", id: frame?.id ?? "", ...result });
    await settle();
    return frame?.job;
  };
  await master.submit({ kind: "set-backup-repository", repository: REPOSITORY });
  await scan();
  await finish("check");
  for (const owner of ["a", "b", "c"]) {
    const backup = { backupId: "0", sizeMb: 1, isLimited: false, replaces: false, agentIds: [agentId] };
    await master.submit({ kind: "restore-volume", owner, name: "data", ...backup });
    await scan();
    await finish("restore");
  }
  const volume = (owner: string) =>
    assertDefined(findNamedVolume(master.state(), { owner, name: "data" }), owner);
  const request = async (owner: string, changes = {}) => {
    await master.submit({ kind: "back-up-volume", owner, name: "data", changes, isRequested: true });
    await scan();
    return scheduler.activityOf(volume(owner)).backup;
  };
  const problems = () => backupProblems(master.state(), 0).map(({ kind }) => kind);
  return { master, scheduler, scan, finish, volume, request, problems, withSnapshots };
}

test("a slow backup delays a prune, and no other volume; slow ones cannot take turns", async () => {
  const { master, scheduler, scan, finish, request, volume } = await start();
  await request("a");
  await master.submit({ kind: "request-backup-prune" });
  expect(await request("b")).toEqual({ phase: "waiting", reason: "a prune of the repository goes first" });
  expect(scheduler.repositoryActivity()).toBe("a prune waits for the backup of data");
  await scan(PRUNE_HOLD_MS_MAX + 1);
  expect(scheduler.activityOf(volume("b")).backup?.phase).toBe("running");
  await scan(PRUNE_HOLD_MS_MAX + 1);
  await finish("backup", { backupId: "1", bytes: 1 });
  expect(await request("a")).toMatchObject({ phase: "waiting" });
  expect(await request("c")).toMatchObject({ phase: "running" });
  for (const backupId of ["2", "3"]) await finish("backup", { backupId, bytes: 1 });
  await finish("unlock");
  expect(scheduler.activityOf(volume("a")).backup?.reason).toBe("the repository is being pruned");
  expect(await finish("prune")).toMatchObject({ keptIds: ["1", "2", "3"] });
  expect(scheduler.activityOf(volume("a")).backup?.phase).toBe("running");
});

test("each scheduled check reads the next part, and damage stops the retention until all data reads again", async () => {
  const { master, scan, finish, request, volume, problems } = await start();
  await request("a");
  await finish("backup", { backupId: "11111111", bytes: 1 });
  await scan(BACKUP_PRUNE_INTERVAL_MS + BACKUP_SCAN_MS);
  // Results get the time of the master, whose clock stands still.
  await scan(-BACKUP_PRUNE_INTERVAL_MS - BACKUP_SCAN_MS);
  const damage = { error: "pack 1 contains 1 errors", damagedIds: ["11111111"] };
  expect(await finish("check", damage)).toEqual({ do: "check", part: "2/28" });
  expect(problems()).toEqual(["backup-damaged"]);
  expect(volume("a").backups?.newest).toBeUndefined();
  await request("b");
  expect(await finish("backup", { error: "unreadable" })).toMatchObject({ record: { readsBack: true } });
  expect(await finish("check", { error: "no route" })).toEqual({ do: "check", part: null });
  expect(problems()).toEqual(["backup-damaged", "backup-check-failed"]);
  await master.submit({ kind: "request-backup-prune" });
  await scan();
  await finish("unlock");
  expect(await finish("prune")).toMatchObject({ groups: [] });
  await scan(BACKUP_MAINTENANCE_RETRY_MS + BACKUP_SCAN_MS);
  expect(await finish("check")).toEqual({ do: "check", part: null });
  expect(master.state().backupRepository?.damage).toBeUndefined();
});

test("a change of the repository cancels a backup into the former one, and starts the scheduled ones", async () => {
  const { master, scan, finish, request, volume } = await start();
  await request("a", { intervalMs: 3_600_000 });
  await finish("backup", { backupId: "1", bytes: 1 });
  await request("b");
  await master.submit({ kind: "set-backup-repository", repository: { ...REPOSITORY, sealed: "new" } });
  expect(volume("a").backups?.newest).toBeDefined();
  await master.submit({ kind: "set-backup-repository", repository: { ...REPOSITORY, location: "/other" } });
  await scan();
  await finish("cancel");
  await finish("backup", { backupId: "former", bytes: 1 });
  expect([volume("a"), volume("b")].map(({ backups }) => backups?.newest)).toEqual([undefined, undefined]);
  for (const backupId of ["2", "3"]) await finish("backup", { backupId, bytes: 1 });
  expect([volume("b"), volume("a")].map(({ backups }) => backups?.newest?.backupId)).toEqual(["2", "3"]);
});

test("a restore that differs from its backup keeps the former data despite --replace", async () => {
  const { master, scan, finish, volume } = await start();
  const backup = {
    backupId: "0",
    sizeMb: 1,
    isLimited: false,
    replaces: true,
    agentIds: [volume("a").agentId],
  };
  await master.submit({ kind: "restore-volume", owner: "a", name: "data", ...backup });
  await scan();
  await finish("restore", { differences: "modes" });
  expect(volume("a").restore).toMatchObject({
    differences: "modes",
    keptAs: expect.stringContaining("data-replaced"),
  });
});

test("a scheduled backup that is late by its interval is recorded once", async () => {
  const { master, scan, request, volume } = await start();
  await request("a");
  await master.submit({ kind: "request-backup-prune" });
  await master.submit({
    kind: "back-up-volume",
    owner: "b",
    name: "data",
    changes: { intervalMs: 10_000 },
    isRequested: false,
  });
  await scan();
  expect(volume("b").backups?.skips).toBeUndefined();
  await scan(15_000);
  await scan(1_000);
  expect(volume("b").backups?.skips).toMatchObject([{ reason: "backup-busy", count: 1 }]);
});

test("a volume with snapshots gets a schedule, unless a user has chosen or the upgrade is not finalized", async () => {
  const { master, scan, finish, volume, withSnapshots } = await start();
  withSnapshots.add("a").add("b");
  const never = { changes: { intervalMs: null }, isRequested: false };
  await master.submit({ kind: "back-up-volume", owner: "b", name: "data", ...never });
  const intervals = () => ["a", "b", "c"].map((owner) => volume(owner).backups?.policy.intervalMs);
  await scan(VOLUME_BACKUP_DEFAULT_AGE_MS_MIN / 2);
  const { format } = master.state();
  master.state().format = DEFAULT_BACKUPS_SINCE - 1;
  await scan(VOLUME_BACKUP_DEFAULT_AGE_MS_MIN);
  expect(intervals()).toEqual([undefined, null, undefined]);
  master.state().format = format;
  await scan(VOLUME_BACKUP_DEFAULT_AGE_MS_MIN);
  await scan();
  expect(await finish("backup", { backupId: "1", bytes: 1 })).toMatchObject({
    policy: { consistency: "snapshot" },
  });
  const late = { changes: { intervalMs: 60_000 }, isRequested: false, isDefault: true } as const;
  await master.submit({ kind: "back-up-volume", owner: "b", name: "data", ...late });
  expect(intervals()).toEqual([3_600_000, null, undefined]);
});

test("a volume without a schedule is a problem until a user says that it needs none", async () => {
  const { master, request, finish } = await start();
  const change = (owner: string, changes: object) =>
    master.submit({ kind: "back-up-volume", owner, name: "data", changes, isRequested: false });
  const count = (afterMs = VOLUME_BACKUP_DEFAULT_AGE_MS_MIN) =>
    backupProblems(master.state(), master.state().wall + afterMs).filter(
      ({ kind }) => kind === "volume-not-backed-up",
    ).length;
  expect([count(0), count()]).toEqual([0, 3]);
  await request("a");
  await finish("backup", { backupId: "1", bytes: 1 });
  await change("b", { intervalMs: 60_000 });
  expect(count()).toBe(2);
  await change("c", { intervalMs: null });
  await change("c", { keep: { last: 1 } });
  expect(count()).toBe(1);
  await master.submit({ kind: "set-backup-repository", repository: null });
  expect(count()).toBe(0);
});

test("a repository without the masters is a problem, unless an admin has said so", async () => {
  const { master, scan, finish, problems } = await start();
  await master.submit({ kind: "request-backup-prune" });
  await scan();
  await finish("unlock");
  await finish("prune");
  expect(problems()).toEqual([]);
  const { exemptsMasters: _, ...repository } = REPOSITORY;
  await master.submit({ kind: "set-backup-repository", repository });
  expect(problems()).toEqual(["masters-not-backed-up"]);
});
