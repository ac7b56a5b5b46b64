// Restores onto Ceph and back, and backups of a Ceph volume whose agent is lost.

import { expect, test } from "vitest";
import { restoreTarget } from "../../../../src/api/backups/restore-target.ts";
import type { VolumeBackupInfo } from "../../../../src/contract/backups/views.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { backupObstacle } from "../../../../src/state/backups/decide.ts";
import { FORMAT_VERSION } from "../../../../src/state/format.ts";
import { agentOf } from "../../../../src/state/lookups.ts";
import { findNamedVolume } from "../../../../src/state/named-volumes/model.ts";
import { agentSpec, allAgentMessages, Cluster, scalars, statusFields, taskSpec } from "../support/cluster.ts";
import { finishRestore, restoreCommand, SET_REPOSITORY } from "../support/volume-backups.ts";

const DATA = { owner: "", name: "data" };
const CONFIG = { monitors: ["192.0.2.9"], user: "tepui", pool: "rbd", fsid: "f", sealed: "c2VhbGVk" };
const ON_CEPH = { driver: "rbd", sizeMb: 64 } as const;

/** The volume was restored on the agent `a`. */
function setUp(target: Partial<typeof ON_CEPH> = ON_CEPH) {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  cluster.do(SET_REPOSITORY);
  cluster.do({ kind: "configure-ceph", config: CONFIG });
  cluster.subscribe();
  const spec = { ...agentSpec(scalars({ cpus: 2, disk: 100, mem: 1024 })), takesRbd: true } as const;
  const register = (connectionId: string) => {
    cluster.do({ kind: "register-agent", agentId: null, spec, connectionId, tasks: [], executors: [] });
    return assertDefined([...cluster.state.agents.keys()].at(-1), "agent");
  };
  const [a, b] = [register("a"), register("b")];
  cluster.do(restoreCommand(cluster, DATA, { ...target, agentIds: [a] }));
  finishRestore(cluster, DATA);
  const launch = () => {
    cluster.allocate();
    const offers = [...cluster.state.offers.values()].filter(({ agentId }) => agentId === a);
    cluster.accept(offers, [taskSpec("db", a, { volumes: [{ name: "data", sizeMb: 4 }] })]);
  };
  const loseAgent = () => {
    cluster.disconnectAgent(a);
    cluster.wait(3_600_000);
    cluster.do({ kind: "expire" });
    expect(agentOf(cluster.state, a).connection.kind).toBe("unreachable");
  };
  const volume = (name = "data") =>
    assertDefined(findNamedVolume(cluster.state, { ...DATA, name }), "volume");
  const discarded = () => cluster.state.ceph?.discarded.map(({ image }) => image);
  return { cluster, a, b, launch, loseAgent, volume, discarded };
}

test("a restore brings a local volume to Ceph and back, and deletes the former data last", () => {
  const { cluster, a, volume, discarded } = setUp({});
  const copies = () => agentOf(cluster.state, a).volumes?.length ?? 0;
  const { effects } = cluster.try(restoreCommand(cluster, DATA, ON_CEPH));
  expect(allAgentMessages(effects)).toMatchObject([
    { volumes: [{ isRestoreTarget: true, initialized: false }] },
  ]);
  expect([copies(), volume().rbd]).toEqual([1, undefined]);
  finishRestore(cluster, DATA);
  expect([copies(), volume().rbd?.initialized]).toEqual([0, true]);
  const image = volume().persistenceId;
  cluster.do(restoreCommand(cluster, DATA));
  expect(discarded()).toEqual([]);
  finishRestore(cluster, DATA);
  expect([copies(), volume().rbd, discarded()]).toEqual([1, undefined, [image]]);
});

test("a failed restore deletes only its own image, which took no agent's disk", () => {
  const { cluster, volume, discarded } = setUp();
  const { persistenceId } = volume();
  cluster.do(restoreCommand(cluster, DATA, { ...ON_CEPH, sizeMb: 5_000 }));
  const target = volume().restore?.place.persistenceId;
  finishRestore(cluster, DATA, "no space left");
  expect([volume().persistenceId, discarded()]).toEqual([persistenceId, [target]]);
});

test("the former image is kept if the restored files differ from the backup", () => {
  const { cluster, volume, discarded } = setUp();
  const former = volume().persistenceId;
  cluster.do(restoreCommand(cluster, DATA, ON_CEPH));
  const { persistenceId = "" } = volume().restore?.place ?? {};
  cluster.do({ kind: "finish-volume-restore", ...DATA, persistenceId, error: null, differences: "modes" });
  expect([volume(volume().restore?.keptAs).persistenceId, discarded()]).toEqual([former, []]);
});

test("the data outlives its agent, so a restore still needs --replace, and it ends the unreachable task", () => {
  const { cluster, launch, loseAgent } = setUp();
  const refusal = (replaces: boolean) =>
    JSON.stringify(cluster.try(restoreCommand(cluster, DATA, { ...ON_CEPH, replaces })).decision);
  launch();
  expect(refusal(true)).toContain("in use by db");
  loseAgent();
  expect(refusal(false)).toContain("has data on Ceph. Add --replace");
  cluster.do(restoreCommand(cluster, DATA, ON_CEPH));
  expect(statusFields(finishRestore(cluster, DATA).effects)).toMatchObject([
    { state: "TASK_GONE_BY_OPERATOR" },
  ]);
});

test.each([false, true])(
  "a backup takes the volume from a lost agent unless a task may use it (%s)",
  (isUsed) => {
    const { cluster, a, b, launch, loseAgent, volume } = setUp();
    const assign = () => cluster.try({ kind: "assign-volume-for-backup", ...DATA, agentIds: [a, b] });
    expect(assign().events).toEqual([]);
    if (isUsed) launch();
    loseAgent();
    expect(backupObstacle(cluster.state, volume())).toEqual(
      isUsed ? expect.stringContaining("in use") : null,
    );
    assign();
    expect(volume().agentId).toBe(isUsed ? a : b);
  },
);

test("no backup takes a moved volume over while its task is still stopping", () => {
  const { cluster, b, launch, volume } = setUp();
  launch();
  cluster.do({ kind: "move-volume", ...DATA, agentId: b });
  expect(backupObstacle(cluster.state, volume())).toContain("still stopping");
});

test.each([
  ["data", {}, undefined, ["rbd", 100]],
  ["data", { driver: "rbd" }, "local", [undefined, 100]],
  ["new", {}, undefined, [undefined, 100]],
  ["new", { driver: "rbd", bytes: 90 * 2 ** 20 }, undefined, ["rbd", 100]],
  ["new", { bytes: 100 * 2 ** 20 }, "rbd", ["rbd", 166]],
  ["new", { isLimited: false }, "rbd", ["rbd", 1_024]],
] as const)(
  "volume %s from the backup %j with the driver %s gets %j",
  (name, fields, requested, expected) => {
    const backup = { sizeMb: 100, isLimited: true, ...fields } as VolumeBackupInfo;
    const { driver, sizeMb } = restoreTarget(setUp().cluster.state, { owner: "", name }, backup, requested);
    expect([driver, sizeMb]).toEqual(expected);
  },
);
