// Tests how `why` explains both sides of preemption, and what it hides from a member of one namespace.

import { describe, expect, test } from "vitest";
import type { Principal } from "../../../src/access/principal.ts";
import { inflateValue } from "../../../src/api/store/inflate.ts";
import { reportLines } from "../../../src/explain/causes/format.ts";
import { pendingReason } from "../../../src/explain/cluster/pending-reason.ts";
import {
  findSubjects,
  type Readable,
  type WhyReport,
  why,
  whyJson,
} from "../../../src/explain/cluster/why.ts";
import { formatWhyReport } from "../../../src/explain/cluster/why-report.ts";
import { diagnoseByName } from "../../../src/history/index.ts";
import { pendingView } from "../../../src/history/views/queue/pending.ts";
import { whyBrief } from "../../../src/history/views/why-brief.ts";
import { asId } from "../../../src/kernel/ids.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { visibleState } from "../../../src/state/read-filter.ts";
import { completeRecord } from "../../records/complete.ts";
import { scalars } from "../state/support/cluster.ts";
import { demand } from "../state/support/preempting-cluster.ts";
import { WaitingCluster } from "./waiting-cluster.ts";

const FRONT = { framework: "shop", role: "web", name: "/web/front", count: 1 };
const RENDER = { framework: "renderer", role: "batch", name: "render", count: 4 };
const REASON = "whose role was 1 CPU below its guarantee";
type Workload = Parameters<WaitingCluster["start"]>[0];

function reportOn(state: ClusterState, subject: string): Readable<WhyReport> {
  const [found] = findSubjects(state, subject, () => false);
  const report = found === undefined ? null : why(state, state.time, found);
  if (report === null) throw new Error(`no report on ${subject}`);
  return JSON.parse(whyJson(report));
}

const textOn = (state: ClusterState, subject: string): string =>
  formatWhyReport(reportOn(state, subject)).join("\n");
const diagnosisOf = (state: ClusterState, name: string): string =>
  diagnoseByName(state, name, inflateValue).flatMap(reportLines).join("\n");

function fullCluster(preemption = true, filler: Partial<Workload> = {}): WaitingCluster {
  const cluster = new WaitingCluster(4, preemption);
  cluster.start({ ...RENDER, ...filler });
  cluster.run(1_000);
  return cluster;
}

/** Returns the cluster during the notice. */
function preempting(demander: Partial<Workload> = {}, filler: Partial<Workload> = {}): WaitingCluster {
  const cluster = fullCluster(true, filler);
  cluster.setQuota("web", { guarantee: 1 });
  cluster.start({ ...FRONT, ...demander });
  for (let i = 0; i < 40 && cluster.state.preemption.active.size === 0; i++) cluster.run(250);
  return cluster;
}

function victimOf({ state }: WaitingCluster): string {
  return [...state.preemption.active.values()][0]?.victims[0]?.taskIds[0] ?? "none";
}

function storeService(cluster: WaitingCluster, id: string, role: string, instances: number): void {
  const definition = { id, version: "v1", cpus: 1, mem: 64, instances, role };
  const records = { [`wanted/${id}`]: "v1", [`spec/${id}@v1`]: { kind: "app", definition } };
  const put = Object.entries(records).map(([key, value]) => ({
    key,
    value: JSON.stringify(completeRecord(key, value)),
  }));
  cluster.do({ kind: "change-store", store: { owner: "", name: "marathon" }, expect: [], put, deleted: [] });
}

test("explains the demander and the victim during the notice, and the victim afterwards", () => {
  const cluster = preempting();
  const victim = victimOf(cluster);
  const noticeEnd = new Date(cluster.now + 1_000).toISOString().slice(0, 19);
  const progress = `preempting ${victim} on host; the notice ends at ${noticeEnd}Z`;
  for (const subject of ["shop", "web", "/web/front"])
    expect(textOn(cluster.state, subject)).toContain(
      `/web/front: 1 task of cpus:1; mem:64 in role web\n    no agent has 1 CPU free (the most is 0); ${progress}`,
    );
  const report = reportOn(cluster.state, "shop");
  expect(report).toMatchObject({
    wanted: "cpus:1; mem:64",
    demands: [
      { verdict: { kind: "in-progress" }, preemptions: [{ taskIds: [victim], until: cluster.now + 1_000 }] },
    ],
  });
  expect(pendingReason(report)).toContain(progress);
  expect(textOn(cluster.state, victim)).toContain(`it is being preempted for /web/front, ${REASON}`);
  cluster.run(3_000);
  expect(textOn(cluster.state, victim)).toContain(`it was preempted for /web/front, ${REASON}`);
  expect(textOn(cluster.state, "batch")).toContain(`${victim} was preempted for /web/front, ${REASON}`);
  expect(reportOn(cluster.state, "shop").demands).toBeUndefined();
});

test("lists the preemptions of a demand that is served only in part", () => {
  const [demand] =
    reportOn(
      preempting(
        { count: 3, role: "web" },
        { budgets: [{ name: "render", taskIdPrefixes: ["render-"], minHealthy: 3 }] },
      ).state,
      "shop",
    ).demands ?? [];
  expect(demand?.text).toMatch(/^preempting render-\d on host; .*; for the next task, no task is preempted/);
});

test("finds a waiting task that has the name of a completed one", () => {
  const cluster = preempting();
  cluster.run(3_000);
  const hasEnded = ({ state }: { readonly state: string }) => state === "TASK_KILLED";
  expect(findSubjects(cluster.state, "other", hasEnded)).toMatchObject([{ taskId: "render-0" }]);
  expect(findSubjects(cluster.state, "render", hasEnded)).toMatchObject([{ demandName: "render" }]);
});

test("tells a waiting task that its framework's own tasks use the resources", () => {
  const { state } = fullCluster(false, { count: 5 });
  expect(pendingReason(reportOn(state, "render"))).toBe(
    "no agent has 1 CPU free (the most is 0); wait for tasks to end, or add an agent",
  );
  expect(textOn(state, "render")).toContain('"renderer" uses cpus:4');
});

test("tells a waiting task that its framework excludes an agent with room", () => {
  const cluster = new WaitingCluster(4, false);
  cluster.start({ ...FRONT, demand: { excludedAgentIds: [...cluster.state.agents.keys()] } });
  cluster.run(1_000);
  expect(pendingReason(reportOn(cluster.state, FRONT.name))).toMatch(
    /host, which is excluded by the task's framework/,
  );
});

test("names resources that are held for another role", () => {
  expect(textOn(preempting().state, "renderer")).toContain(
    "cpus:1; mem:64 is held for a waiting task of role web",
  );
});

test("the web UI's views have the same explanations", () => {
  const { state } = preempting();
  const row = pendingView(state, String).rows.find(({ name }) => name === "shop");
  expect(row).toMatchObject({
    needs: { cpus: 1, mem: 64 },
    causes: [expect.stringContaining("preempting render-")],
  });
  const briefs = findSubjects(state, "batch", () => false).map((each) =>
    whyBrief(state, state.time, each, null),
  );
  expect(briefs).toMatchObject([
    { preemption: [expect.stringContaining("is being preempted for /web/front")] },
  ]);
});

describe("explains why nothing is preempted", () => {
  const verdictText = (cluster: WaitingCluster, demander: Partial<Workload> = {}): string | undefined => {
    cluster.start({ ...FRONT, ...demander });
    return reportOn(cluster.state, "shop").demands?.[0]?.text;
  };

  test("preemption is off", () => expect(verdictText(fullCluster(false))).toContain("without --preemption"));

  test("the role is not entitled", () =>
    expect(verdictText(fullCluster(), { role: "batch" })).toContain(
      "does not fit within a guarantee of role batch",
    ));

  test("the task fits on no agent", () =>
    expect(verdictText(fullCluster(), { demand: { resources: scalars({ cpus: 5 }) } })).toContain(
      "fits on no eligible agent",
    ));

  test("the role is at its limit", () => {
    const cluster = fullCluster();
    cluster.setQuota("web", { limit: 0.5 });
    expect(verdictText(cluster)).toContain("role web would exceed its limit for cpus");
  });

  test("guarantees protect the victims", () => {
    const cluster = fullCluster();
    cluster.setQuota("batch", { guarantee: 4 });
    expect(verdictText(cluster)).toContain("protected by their role's guarantee");
  });

  test("healthy minimums protect the victims", () =>
    expect(verdictText(fullCluster(true, { protectsOtherTasks: true }))).toContain(
      "protected by the healthy minimum",
    ));

  test("a service cannot borrow", () => {
    const cluster = new WaitingCluster(4, true);
    cluster.setQuota("batch", { guarantee: 4 });
    storeService(cluster, "/web/front", "web", 1);
    cluster.start({ ...FRONT, framework: "marathon", protectsOtherTasks: true });
    expect(diagnosisOf(cluster.state, "/web/front")).toMatch(
      /0 of 1 running.\n {2}preemption: .*raise the guarantee of role web.*--min-healthy/,
    );
    expect(textOn(cluster.state, "marathon")).toContain("only preemptible tasks can borrow");
  });
});

describe("a member of one namespace", () => {
  const viewOf = ({ state }: WaitingCluster, namespace: string): ClusterState => {
    const principal: Principal = {
      name: "kim",
      role: "member",
      memberships: [{ namespace, role: "developer" }],
    };
    return visibleState(state, null, principal);
  };

  test("sees that the free resources are held, but not for what", () => {
    const cluster = fullCluster(false, { count: 3 });
    const frameworkId = cluster.subscribe({ name: "gangs", roles: [asId("batch")] });
    cluster.do({ kind: "suppress", frameworkId, roles: [] });
    const demands = [demand("batch", 1, { name: "train", id: "1", count: 4, gang: { colocateBy: null } })];
    cluster.do({ kind: "request", frameworkId, demands, budgets: [], protectsOtherTasks: false });
    cluster.run(500);
    cluster.start(FRONT);
    cluster.run(500);
    expect(textOn(cluster.state, "gangs")).toContain(
      "4 tasks start together, and the agents have room for 1; it is next",
    );
    expect(textOn(cluster.state, "shop")).toContain("the free resources are held for train, until the tasks");
    const state = viewOf(cluster, "web");
    expect(textOn(state, "shop")).toContain("the free resources are held for other work");
    expect(JSON.stringify(reportOn(state, "shop"))).not.toMatch(/train|gangs|batch/);
  });

  test("sees that its task was preempted, but not for what", () => {
    const cluster = preempting();
    const state = viewOf(cluster, "batch");
    expect(textOn(state, victimOf(cluster))).toContain(
      `preempted for a task of another namespace, ${REASON}`,
    );
    for (const subject of [victimOf(cluster), "renderer"])
      expect(JSON.stringify(reportOn(state, subject))).not.toMatch(/web|front|shop/);
    expect(findSubjects(state, "/web/front", () => false)).toEqual([]);
  });

  test("sees how many tasks are preempted for its service, but not which", () => {
    const cluster = preempting({ framework: "marathon" });
    storeService(cluster, "/web/front", "web", 1);
    const state = viewOf(cluster, "web");
    expect(diagnosisOf(cluster.state, "/web/front")).toContain(
      `(the most is 0); preempting ${victimOf(cluster)} on host`,
    );
    expect(diagnosisOf(state, "/web/front")).toContain("(the most is 0); preempting 1 other task on host");
    expect(JSON.stringify(reportOn(state, "marathon"))).not.toMatch(/render|batch/);
    expect(JSON.stringify(reportOn(viewOf(cluster, "batch"), "renderer"))).not.toMatch(/web|front/);
  });

  test("sees in its service's diagnosis that an instance was preempted", () => {
    const taskId = (launch: number) => `batch_pool.instance-0000000${launch}-0.1`;
    const cluster = preempting({}, { framework: "marathon", name: "/batch/pool", taskId });
    storeService(cluster, "/batch/pool", "batch", 4);
    const preempted = `preempted: ${victimOf(cluster)} was preempted for`;
    cluster.run(3_000);
    expect(diagnosisOf(cluster.state, "/batch/pool")).toContain(`${preempted} /web/front, ${REASON}`);
    expect(diagnosisOf(viewOf(cluster, "batch"), "/batch/pool")).toContain(
      `${preempted} a task of another namespace, ${REASON}`,
    );
  });
});
