// Backups in the cluster state: when they are due, and a restore that no task sees half done.

import { expect, test } from "vitest";
import { backupProblems } from "../../../../src/explain/problems/backups.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { type AgentId, asIndex, asWallMillis } from "../../../../src/kernel/ids.ts";
import { agentTotal } from "../../../../src/state/agent-resources.ts";
import { DELETED_BACKUPS_MAX } from "../../../../src/state/backups/limits.ts";
import { backupDueAt, pruneUrgency } from "../../../../src/state/backups/model.ts";
import type { BackupOutcome } from "../../../../src/state/backups/types.ts";
import type { Command } from "../../../../src/state/commands.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { agentOf } from "../../../../src/state/lookups.ts";
import { findNamedVolume, replacesAbsentCopy } from "../../../../src/state/named-volumes/model.ts";
import { decodeSnapshot, encodeSnapshot } from "../../../../src/state/snapshot.ts";
import { agentMessages, Cluster, scalars, statusFields, taskSpec } from "../support/cluster.ts";
import { finishRestore, restoreCommand, SET_REPOSITORY } from "../support/volume-backups.ts";

const RESOURCES = scalars({ cpus: 2, disk: 100, mem: 1024 });
const DATA = { owner: "", name: "data" };
const HOUR = 3_600_000;

/** The volume has data on the agent `a`. */
function setUp() {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.do(SET_REPOSITORY);
  const frameworkId = cluster.subscribe();
  const [a, b] = [cluster.agent(RESOURCES), cluster.agent(RESOURCES)];
  cluster.do(restoreCommand(cluster, DATA, { agentIds: [a] }));
  finishRestore(cluster, DATA);
  const launch = (id: string, agentId: AgentId, name = "data") => {
    cluster.wait(10_000);
    cluster.allocate();
    const offers = [...cluster.state.offers.values()].filter((each) => each.agentId === agentId);
    return cluster.accept(offers, [taskSpec(id, agentId, { volumes: [{ name, sizeMb: 4 }] })]);
  };
  const refusal = (command: Command) => {
    const { decision } = cluster.try(command);
    return decision.kind === "rejected" ? decision.rejection.message : null;
  };
  const volume = () => assertDefined(findNamedVolume(cluster.state, DATA), "volume");
  return { cluster, frameworkId, a, b, launch, refusal, volume };
}

const dropped = (text: string) => [{ state: "TASK_DROPPED", message: expect.stringContaining(text) }];

test("a restore over a volume needs --replace and no tasks, and deletes the data only when it succeeds", () => {
  const { cluster, a, launch, refusal, volume } = setUp();
  const { persistenceId } = volume();
  const ids = () => agentOf(cluster.state, a).volumes?.map(({ id }) => id);
  expect(refusal(restoreCommand(cluster, DATA, { replaces: false }))).toContain("--replace");
  cluster.do(restoreCommand(cluster, DATA));
  expect(cluster.try(restoreCommand(cluster, DATA)).events).toEqual([]);
  expect(refusal(restoreCommand(cluster, DATA, { backupId: "other" }))).toContain("--cancel");
  for (const kind of ["remove-volume", "resize-volume", "move-volume"] as const)
    expect(refusal({ kind, ...DATA, sizeMb: 9, agentId: null } as Command)).toContain("being restored");
  expect(statusFields(launch("early", a))).toMatchObject(dropped("being restored"));
  finishRestore(cluster, DATA, "no space left");
  expect(ids()).toEqual([persistenceId]);
  cluster.do(restoreCommand(cluster, DATA));
  expect(agentMessages(finishRestore(cluster, DATA).effects).at(-1)).toMatchObject({
    volumes: [{ id: volume().persistenceId, named: { name: "data", initialized: true } }],
  });
  expect(ids()).not.toContain(persistenceId);
  launch("db", a);
  expect(refusal(restoreCommand(cluster, DATA))).toContain("in use by db");
});

test("an absent agent's data is kept under another name, and its task ends and is killed if it returns", () => {
  const { cluster, frameworkId, a, b, launch, volume } = setUp();
  launch("old", a);
  cluster.disconnectAgent(a);
  cluster.do(restoreCommand(cluster, DATA, { replaces: false }));
  expect(statusFields(finishRestore(cluster, DATA).effects)).toMatchObject([
    { state: "TASK_GONE_BY_OPERATOR" },
  ]);
  expect(agentMessages(launch("new", b)).at(-1)).toMatchObject({ kind: "run" });
  const { effects } = cluster.register(RESOURCES, [[frameworkId, "old", "TASK_RUNNING"]], a);
  expect(agentMessages(effects)).toMatchObject([
    { kind: "volumes", volumes: [{ named: { name: volume().restore?.keptAs, initialized: true } }] },
    { kind: "kill", taskId: "old" },
  ]);
});

test("--replace keeps the data of an absent agent, even if no task uses it", () => {
  const { cluster, a, volume } = setUp();
  const { persistenceId } = volume();
  cluster.disconnectAgent(a);
  cluster.do(restoreCommand(cluster, DATA, { replaces: true }));
  expect(replacesAbsentCopy(cluster.state, volume())).toBe(true);
  finishRestore(cluster, DATA);
  expect(agentMessages(cluster.register(RESOURCES, [], a).effects)).toMatchObject([
    { kind: "volumes", volumes: [{ id: persistenceId, named: { name: volume().restore?.keptAs } }] },
  ]);
});

test("a restore fails if the agent returns with its task meanwhile", () => {
  const { cluster, frameworkId, a, b, launch, volume } = setUp();
  launch("old", a);
  cluster.disconnectAgent(a);
  cluster.do(restoreCommand(cluster, DATA));
  cluster.register(RESOURCES, [[frameworkId, "old", "TASK_RUNNING"]], a);
  finishRestore(cluster, DATA);
  expect(volume()).toMatchObject({
    agentId: a,
    restore: { error: expect.stringContaining("in use by old") },
  });
  expect(agentTotal(agentOf(cluster.state, b))).toEqual(RESOURCES);
});

test.each([null, "no route"])(
  "a restore from before a restore of the masters deletes neither copy: %s",
  (error) => {
    const { cluster, a } = setUp();
    cluster.do(restoreCommand(cluster, DATA));
    const [revision, at] = [cluster.state.eventCount + 1, cluster.state.wall];
    cluster.state.restore = { index: asIndex(1), backupAt: at, at, revision, skipped: 0, resumesAt: null };
    finishRestore(cluster, DATA, error);
    expect(agentOf(cluster.state, a).volumes).toMatchObject([{ named: {} }, { named: {} }]);
  },
);

test("after a failed restore of a new volume, no launch creates an empty one", () => {
  const { cluster, a, launch } = setUp();
  const copy = { owner: "", name: "copy" };
  cluster.do(restoreCommand(cluster, copy));
  finishRestore(cluster, copy, "no space left");
  expect(statusFields(launch("one", a, "copy"))).toMatchObject(dropped("no space left"));
  const decoded = decodeSnapshot(encodeSnapshot(cluster.state));
  expect(decoded.ok && decoded.value).toMatchObject({
    namedVolumes: cluster.state.namedVolumes,
    backupRepository: SET_REPOSITORY.repository,
  });
});

test("a schedule retries a failure, reports it, and becomes stale", () => {
  const { cluster, volume } = setUp();
  cluster.do({ kind: "back-up-volume", ...DATA, changes: { intervalMs: HOUR }, isRequested: false });
  const now = cluster.state.wall;
  const finish = (outcome: BackupOutcome, turn = volume().backups?.turn ?? 0) =>
    cluster.do({ kind: "finish-volume-backup", ...DATA, turn, request: null, outcome });
  const problems = (atMs: number) => backupProblems(cluster.state, atMs).map(({ kind }) => kind);
  expect(backupDueAt(volume(), now)).toBe(now);
  finish({ error: "no route" });
  expect([backupDueAt(volume(), now), problems(now)]).toEqual([now + 300_000, ["volume-backup-failed"]]);
  const { turn } = volume().backups ?? {};
  finish({ backupId: "1" });
  finish({ error: "a repeated result" }, turn);
  expect([backupDueAt(volume(), now), problems(now + 2 * HOUR)]).toEqual([now + HOUR, []]);
  expect(problems(now + 3 * HOUR)).toEqual(["volume-backup-stale"]);
  expect(backupDueAt(volume(), now - 24 * HOUR)).toBe(now - 24 * HOUR);
  cluster.do({ kind: "back-up-volume", ...DATA, changes: {}, isRequested: true });
  finish({ backupId: "started before the request" });
  expect(backupDueAt(volume(), now)).toBe(0);
});

test("a namespace at its limit gets no backup, and others do", () => {
  const { cluster, refusal } = setUp();
  const policy = { max: { backups: 10 } };
  cluster.do({ kind: "create-namespace", name: "shop", members: [], policy, quota: null, force: false });
  const own = { owner: "namespace:shop", name: "shop/data" };
  cluster.do(restoreCommand(cluster, own));
  finishRestore(cluster, own);
  const backUp = (volume = own) =>
    refusal({ kind: "back-up-volume", ...volume, changes: {}, isRequested: true });
  const measure = (sizeMb: number, since = 0) =>
    cluster.do({ kind: "record-backups-size", namespace: "shop", since, sizeMb });
  measure(9);
  measure(99, 1);
  expect([backUp(), backupProblems(cluster.state, 0)]).toEqual([null, []]);
  measure(10);
  expect([backUp(), backUp(DATA)]).toEqual([expect.stringContaining("limit backups (10 MB)"), null]);
  expect(backupProblems(cluster.state, 0)).toMatchObject([{ kind: "backup-limit" }]);
});

test("deleted backups wait for a prune that has removed them, up to DELETED_BACKUPS_MAX", () => {
  const { cluster, refusal } = setUp();
  const remove = (ids: readonly string[]) => refusal({ kind: "delete-volume-backups", ...DATA, ids });
  expect(remove(Array.from({ length: DELETED_BACKUPS_MAX }, (_, i) => `${i}`))).toBeNull();
  expect([remove(["0"]), remove(["more"])]).toEqual([null, expect.stringContaining("DELETED_BACKUPS_MAX")]);
  cluster.do(SET_REPOSITORY);
  cluster.do({ kind: "finish-backup-prune", error: null, removed: DELETED_BACKUPS_MAX - 1 });
  expect(cluster.state.backupRepository?.deletedIds).toEqual([`${DELETED_BACKUPS_MAX - 1}`]);
});

test("a restore of the masters postpones the prune", () => {
  const { state } = setUp().cluster;
  const at = asWallMillis(state.wall + 48 * HOUR);
  expect(pruneUrgency(state, at)).toBe("urgent");
  state.restore = { index: asIndex(1), backupAt: state.wall, at, revision: 1, skipped: 0, resumesAt: null };
  expect([at + 5 * HOUR, at + 6 * HOUR].map((each) => pruneUrgency(state, each))).toEqual(["none", "due"]);
});
