// What a restore has kept without its definition appears in the problem list.

import { expect, test } from "vitest";
import { findOrphans, orphansView } from "../../../src/history/views/orphans.ts";
import { problemsView } from "../../../src/history/views/problems.ts";
import { createClusterState } from "../../../src/state/initial-state.ts";
import type { ClusterState, Framework } from "../../../src/state/model.ts";
import type { StoredEntry } from "../../../src/state/stores.ts";
import { completeRecord } from "../../records/complete.ts";

function addFramework(
  state: ClusterState,
  name: string,
  taskId: string,
  stored: object,
  since?: number,
): void {
  const connection = since === undefined ? { kind: "connected" } : { kind: "disconnected", since };
  const principal = name === "gangs" ? "kim" : "services";
  const tasks = new Map([[taskId, { id: taskId, agentId: "a" }]]);
  const framework = {
    id: name,
    spec: { name, principal },
    connection,
    registeredAt: 5,
    tasks,
    unreachableTasks: new Map(),
    completedTasks: [],
  } as unknown as Framework;
  state.frameworks.set(framework.id, framework);
  const entries = Object.entries(stored).map(
    ([key, value]) =>
      [key, { key, value: JSON.stringify(completeRecord(key, value)) } as StoredEntry] as const,
  );
  state.stores.all.set(`${principal}/${name}`, {
    owner: principal,
    name,
    entries: new Map(entries),
    characters: 0,
  });
}

test("running orphans and lost Kubernetes clusters are listed with the commands that remove them", () => {
  const state = Object.assign(createClusterState(), { restore: { revision: 1, at: 1, backupAt: 0 } });
  const finding = { state: "orphan", kind: "job", owner: "report" };
  addFramework(state, "marathon", "t0", {});
  addFramework(state, "jobs", "t1", { "survivor/t1": finding, "survivor/ended": finding });
  addFramework(state, "kubernetes-lost", "t2", {}, 5);
  addFramework(state, "kubernetes-known", "t3", { framework: "kubernetes-known" }, 5);
  expect(findOrphans(state, String).map(({ owner, remove }) => [owner, remove])).toEqual([
    ["report", "tepui stop t1"],
    ["lost", "tepui frameworks teardown kubernetes-lost"],
  ]);
  const { problems } = problemsView(state, 10, String);
  expect(problems.filter(({ kind }) => kind === "orphan").map(({ text }) => text)).toEqual([
    expect.stringContaining("job report"),
    expect.stringContaining("Kubernetes cluster lost"),
  ]);
});

test("the orphans of a user's framework are listed, and its invalid records are not", () => {
  const state = Object.assign(createClusterState(), { restore: { revision: 1, at: 1, backupAt: 0 } });
  addFramework(state, "gangs", "t1", { "survivor/t1": { state: "orphan", kind: "gang", owner: "/train" } });
  addFramework(state, "other", "t2", { "survivor/t2": { state: "orphan", kind: {}, owner: 7 } });
  expect(findOrphans(state, String)).toMatchObject([{ owner: "/train", adopt: "create the gang again" }]);
});

test("the view names the frameworks that have not looked for orphans since the latest restore", () => {
  const state = Object.assign(createClusterState(), { restore: { revision: 7, at: 1, backupAt: 0 } });
  addFramework(state, "marathon", "t1", { framework: "f1" });
  addFramework(state, "jobs", "t2", { framework: "f2", restore: 7 });
  addFramework(state, "docker", "t3", { framework: "f3", restore: 3 });
  expect(orphansView(state, String).pending.toSorted()).toEqual(["docker", "marathon"]);
});

test("an unreadable record makes no orphan of a container's layer or of a Kubernetes cluster", () => {
  const state = Object.assign(createClusterState(), { restore: { revision: 1, at: 1, backupAt: 0 } });
  addFramework(state, "marathon", "t1", {});
  addFramework(state, "docker", "t2", { framework: "f", "container-state/c": { recordVersion: 9 } });
  addFramework(state, "kubernetes-dev", "t3", { framework: { recordVersion: 9 } }, 5);
  expect(orphansView(state, String)).toMatchObject({ containers: ["c"], orphans: [] });
});
