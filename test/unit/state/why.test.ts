// How `tepui why` resolves its subject and explains quota effects.
import { describe, expect, it } from "vitest";
import { encodedTaskInfo } from "../../../src/contract/codec/encoded.ts";
import { taskNameMatcher } from "../../../src/contract/codec/task-name.ts";
import { findSubjects, why, whyJson } from "../../../src/explain/cluster/why.ts";
import { formatWhyReport } from "../../../src/explain/cluster/why-report.ts";
import { asId, asMillis, type FrameworkId, type RoleName, type TaskId } from "../../../src/kernel/ids.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { Cluster, launchGroup, scalars, taskSpec } from "./support/cluster.ts";

function textOf(cluster: Cluster, frameworkId: FrameworkId): string {
  const report = why(cluster.state, asMillis(cluster.now), { frameworkId }, scalars({ cpus: 2 }));
  return report === null ? "" : formatWhyReport(JSON.parse(whyJson(report))).join("\n");
}

function withGuarantee(cpus: number) {
  const cluster = new Cluster();
  cluster.agent(scalars({ cpus: 4, mem: 1_024 }));
  const id = cluster.subscribe({ name: "batch", roles: [asId("batch")] });
  const quota = { guarantees: [["cpus", cpus * 1_000]] as const, limits: [] };
  cluster.do({ kind: "update-quotas", quotas: [{ role: asId<RoleName>("web"), quota }], force: true });
  return { cluster, id };
}

describe("another role's guarantee", () => {
  it("is reported with its amounts when it holds back all or part of an agent", () => {
    const whole = withGuarantee(4);
    expect(textOf(whole.cluster, whole.id)).toContain(
      "cpus:4 of the cpus:4 that is free in the cluster is held back for role web, which has cpus:0 of its guarantee cpus:4",
    );
    const part = withGuarantee(3);
    expect(textOf(part.cluster, part.id)).toMatch(
      /would be offered for role batch: cpus:1; mem:1024 and no more, .* role web/,
    );
  });

  it("can leave offers too small for a task, which do not count as fitting", () => {
    const { cluster, id } = withGuarantee(4);
    expect(textOf(cluster, id)).toContain(
      "offer it 1 of 1 agents; cpus:2 fits 0 of these offers, and 1 agent is large enough",
    );
  });
});

it("a task in a group needs room for the whole group", () => {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  const frameworkId = cluster.subscribe();
  const agentId = cluster.agent();
  const tasks = ["a", "b"].map((id) => taskSpec(id, agentId));
  cluster.acceptWith([cluster.offer()], [launchGroup(tasks)]);
  const report = why(cluster.state, asMillis(cluster.now), { frameworkId, taskId: asId<TaskId>("b") });
  expect(report?.wanted).toEqual(scalars({ cpus: 0.3, mem: 64 }));
  const text = report === null ? [] : formatWhyReport(JSON.parse(whyJson(report)));
  expect(text).toContain("  it belongs to a task group (a, b), which needs cpus:0.3; mem:64");
});

describe("a search text", () => {
  const cluster = new Cluster();
  cluster.agent(scalars({ cpus: 4, mem: 1_024 }));
  const run = cluster.subscribe({ name: "run big", roles: [asId("jobs")] });
  cluster.launch("big-1");
  const none = () => false;

  it("matches an id, a framework name, a run name or a role", () => {
    for (const text of [run, "run big", "big"])
      expect(findSubjects(cluster.state, text, none), text).toEqual([{ frameworkId: run }]);
    expect(findSubjects(cluster.state, "jobs", none)).toEqual([{ frameworkId: run, role: "jobs" }]);
    expect(findSubjects(cluster.state, "bi", none)).toEqual([]);
  });

  it("matches a task id or name, which also stands for the task's run", () => {
    const task = { frameworkId: run, taskId: "big-1" };
    expect(findSubjects(cluster.state, "big-1", none)).toEqual([task]);
    expect(findSubjects(cluster.state, "big", ({ id }) => id === "big-1")).toEqual([task]);
  });

  it.each(["big", "größer", "x".repeat(300)])("a task is matched by name, encoded or not: %.10s", (name) => {
    const info = { name, task_id: { value: "t" }, agent_id: { value: "a" } };
    for (const wire of [info, encodedTaskInfo(info)]) {
      expect(taskNameMatcher(name)(wire)).toBe(true);
      expect(taskNameMatcher(name.slice(1))(wire)).toBe(false);
      expect(taskNameMatcher(`${name}x`)(wire)).toBe(false);
    }
  });
});
