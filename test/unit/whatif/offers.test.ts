// Tests what-if simulation on a history with two roles, in which the role with the higher weight starves the other.
// Guards: nothing.

import { describe, expect, it } from "vitest";
import { formatWhatifReport } from "../../../src/cli/commands/explain/whatif-report.ts";
import { type AgentId, asId, type FrameworkId, type RoleName } from "../../../src/kernel/ids.ts";
import type { Entry } from "../../../src/state/codec.ts";
import type { Offer } from "../../../src/state/model.ts";
import type { Policy } from "../../../src/state/policy.ts";
import { createClusterState, encodeSnapshot } from "../../../src/state/snapshot.ts";
import type { PolicyOverride, WhatifReport } from "../../../src/whatif/report/report.ts";
import { renderSharesSvg } from "../../../src/whatif/report/svg.ts";
import { whatif } from "../../../src/whatif/whatif.ts";
import { Cluster, scalars, taskSpec } from "../state/support/cluster.ts";

const SAME: PolicyOverride = { plain: false, settings: {}, weights: [], quotas: [] };
const RANDOM: Partial<Policy> = { roleSorter: "random", frameworkSorter: "random" };
const TASK_MS = 4_000;
const [RICH, POOR] = [asId<RoleName>("rich"), asId<RoleName>("poor")];

interface History {
  readonly snapshot: Uint8Array;
  readonly entries: readonly Entry[];
}

/**
 * Each task needs a whole agent and is launched on the first offer. The role "rich" has 100 times the weight of "poor".
 * @param policyAt the allocation policy from that second on
 * @param act runs additional actions at each second
 */
function record(
  policyAt: ReadonlyMap<number, Partial<Policy>> = new Map(),
  act: (cluster: Cluster, second: number, agents: readonly AgentId[]) => void = () => undefined,
): History {
  const cluster = new Cluster();
  const weights = [{ role: RICH, weightMillis: 100_000 }];
  cluster.do({ kind: "update-weights", weights });
  const frameworks = [RICH, POOR].map((role) => cluster.subscribe({ name: role, roles: [role] }));
  const snapshot = encodeSnapshot(cluster.state);
  const before = cluster.log.length;
  const agents: AgentId[] = [1, 2, 3, 4].map(() => cluster.agent(scalars({ cpus: 1, mem: 1_024 })));
  const remainingTasks = new Map(frameworks.map((id) => [id, 12]));
  let running: { readonly id: FrameworkId; readonly task: string; readonly until: number }[] = [];
  for (let second = 0; second < 60; second++) {
    const policy = policyAt.get(second);
    if (policy !== undefined) cluster.setPolicy(policy);
    act(cluster, second, agents);
    for (const { id, task } of running.filter(({ until }) => until <= cluster.now)) {
      cluster.acknowledge(id, task, cluster.status(id, task, "TASK_FINISHED").uuid);
    }
    running = running.filter(({ until }) => until > cluster.now);
    for (const offer of cluster.allocate()) {
      const left = remainingTasks.get(offer.frameworkId) ?? 0;
      remainingTasks.set(offer.frameworkId, left - 1);
      const task = `t${left}`;
      if (left > 0) {
        launchOn(cluster, offer, task);
        running.push({ id: offer.frameworkId, task, until: cluster.now + TASK_MS });
      } else cluster.decline(offer.frameworkId, [offer.id], 3_600_000);
    }
    cluster.wait(1_000);
  }
  expect(agents).toHaveLength(4);
  return { snapshot, entries: cluster.entries().slice(before) };
}

function launchOn(cluster: Cluster, offer: Offer, task: string): void {
  const resources = scalars({ cpus: 1, mem: 1_024 });
  cluster.accept([offer], [taskSpec(task, offer.agentId, { resources })]);
}

async function run({ snapshot, entries }: History, policy: PolicyOverride): Promise<WhatifReport> {
  const report = await whatif(snapshot, entries, policy);
  if (!report.ok) throw new Error(report.error);
  return report.value;
}

function rowOf(report: WhatifReport, arm: "recorded" | "baseline" | "other", role: RoleName) {
  const row = report[arm].rows.find((each) => each.role === role && each.frameworkId === null);
  if (row === undefined) throw new Error(`no row of ${role}`);
  return row;
}

describe("whatif", () => {
  const history = record();
  const equal: PolicyOverride = { ...SAME, weights: [{ role: RICH, weightMillis: 1_000 }] };

  it("shifts wait time from the starved role to the other under different weights", async () => {
    const report = await run(history, equal);
    const waits = (role: RoleName) => [
      rowOf(report, "baseline", role).meanWaitMs ?? 0,
      rowOf(report, "other", role).meanWaitMs ?? 0,
    ];
    const [poorBefore = 0, poorAfter = 0] = waits(POOR);
    const [richBefore = 0, richAfter = 0] = waits(RICH);
    expect(poorAfter).toBeLessThan(poorBefore);
    expect(richAfter).toBeGreaterThan(richBefore);
  });

  it("launches the recorded tasks at about the recorded times in the baseline", async () => {
    const report = await run(history, SAME);
    for (const role of [RICH, POOR]) {
      const [recorded, simulated] = [rowOf(report, "recorded", role), rowOf(report, "baseline", role)];
      expect(simulated).toMatchObject({ started: recorded.started, waiting: 0 });
      expect(recorded.started).toBe(12);
      expect(Math.abs((simulated.meanWaitMs ?? 0) - (recorded.meanWaitMs ?? 0))).toBeLessThan(1_000);
      expect(Math.abs(simulated.meanShare - recorded.meanShare)).toBeLessThan(0.05);
    }
  });

  it("finds no difference under the same policy", async () => {
    const report = await run(history, { ...SAME, weights: [{ role: RICH, weightMillis: 100_000 }] });
    expect(report.other).toEqual(report.baseline);
    expect(report.offers).toMatchObject({ differing: 0, first: [] });
    expect(report.offers.moments).toBeGreaterThan(0);
  });

  it("counts pending tasks over time: all but one at the start, none at the end", async () => {
    const report = await run(history, SAME);
    for (const arm of ["recorded", "baseline"] as const) {
      const { waitingTasks, started } = rowOf(report, arm, POOR);
      expect(waitingTasks[1]).toBe(started - 1);
      expect(waitingTasks.at(-1)).toBe(0);
      expect(waitingTasks.every((count, at) => count <= (waitingTasks[at - 1] ?? count))).toBe(true);
    }
  });

  it("lists the first offers that differ, with their recipients in each run", async () => {
    const report = await run(history, equal);
    const { offers, from } = report;
    const [first] = offers.first;
    expect(first?.hostname).not.toBe(first?.agentId);
    expect(formatWhatifReport(report).join("\n")).toContain(` s, agent ${first?.hostname}: `);
    expect(first?.at).toBeGreaterThanOrEqual(from);
    expect(first?.before.map(({ role }) => role)).toEqual([RICH]);
    expect(first?.after.map(({ role }) => role)).toEqual([POOR]);
    expect(offers.differing).toBeLessThanOrEqual(offers.moments);
  });

  it("makes no offers from deactivated agents, and completes recorded drains", async () => {
    const config = { maxGraceNanos: null, markGone: false };
    const drained = record(new Map(), (cluster, second, agents) => {
      for (const agentId of second === 5 ? agents.slice(1) : [])
        cluster.do({ kind: "drain-agent", agentId, config });
      if (second > 5) cluster.do({ kind: "expire" });
      for (const agentId of second === 40 ? agents.slice(1) : [])
        cluster.do({ kind: "reactivate-agent", agentId });
    });
    expect(
      drained.entries.flatMap(({ events }) => events).filter(({ kind }) => kind === "AgentDrained"),
    ).toHaveLength(3);
    const report = await run(drained, SAME);
    for (const role of [RICH, POOR]) {
      const [recorded, simulated] = [rowOf(report, "recorded", role), rowOf(report, "baseline", role)];
      expect(simulated.started).toBe(recorded.started);
      expect(Math.abs((simulated.meanWaitMs ?? 0) - (recorded.meanWaitMs ?? 0))).toBeLessThan(1_000);
    }
  });

  it("skips idle weeks in a few steps, and processes the events after them", async () => {
    const cluster = new Cluster();
    const framework = cluster.subscribe({ name: "f", roles: [RICH] });
    const snapshot = encodeSnapshot(cluster.state);
    const before = cluster.log.length;
    cluster.agent(scalars({ cpus: 1, mem: 1_024 }));
    const declineAll = () => {
      for (const offer of cluster.allocate()) cluster.decline(framework, [offer.id], 5_000);
      cluster.wait(6_000);
    };
    declineAll();
    cluster.wait(21 * 24 * 3_600_000);
    declineAll();
    for (const offer of cluster.allocate()) launchOn(cluster, offer, "late");
    cluster.wait(1_000);
    cluster.status(framework, "late", "TASK_RUNNING");
    const report = await run({ snapshot, entries: cluster.entries().slice(before) }, SAME);
    expect(report.offers.moments).toBeLessThan(100);
    expect(rowOf(report, "baseline", RICH)).toMatchObject({ started: 1, waiting: 0 });
  });

  it("starts at the first entry when given a whole log", async () => {
    const cluster = new Cluster();
    const id = cluster.subscribe({ roles: [RICH] });
    cluster.agent(scalars({ cpus: 1, mem: 1_024 }));
    for (const offer of cluster.allocate()) launchOn(cluster, offer, "t");
    cluster.wait(TASK_MS);
    cluster.acknowledge(id, "t", cluster.status(id, "t", "TASK_FINISHED").uuid);
    const entries = cluster.entries();
    const report = await run({ snapshot: encodeSnapshot(createClusterState()), entries }, SAME);
    expect(report.from).toBe(entries[0]?.time);
    expect(rowOf(report, "recorded", RICH).meanShare).toBeGreaterThan(0.9);
  });

  it("is deterministic", async () => {
    expect(await run(history, equal)).toEqual(await run(history, equal));
  });

  it("enforces quota limits", async () => {
    const limits = [["cpus", 1_000] as const];
    const report = await run(history, {
      ...SAME,
      quotas: [{ role: RICH, quota: { guarantees: [], limits } }],
    });
    expect(Math.max(...rowOf(report, "other", RICH).shares)).toBe(0.25);
    expect(Math.max(...rowOf(report, "baseline", RICH).shares)).toBeGreaterThan(0.25);
    expect(rowOf(report, "other", RICH).started).toBeLessThanOrEqual(12);
  });

  it("treats plain DRF as equal weights", async () => {
    expect((await run(history, { ...SAME, plain: true })).other).toEqual((await run(history, equal)).other);
  });

  it("makes the low-weight role wait longer under the random sorter, deterministically", async () => {
    const random = await run(history, { ...SAME, settings: RANDOM });
    const [before, after] = [rowOf(random, "baseline", POOR), rowOf(random, "other", POOR)];
    expect(after.meanWaitMs).toBeGreaterThan(before.meanWaitMs ?? 0);
    expect(await run(history, { ...SAME, settings: RANDOM })).toEqual(random);
  });

  it("rejects roles that no framework has", async () => {
    const policy = { ...SAME, weights: [{ role: asId<RoleName>("nobody"), weightMillis: 1_000 }] };
    const last = await whatif(history.snapshot, history.entries, policy);
    expect(last).toMatchObject({ ok: false, error: expect.stringContaining("known roles: poor, rich") });
  });

  it("plots both runs as well-formed SVG", async () => {
    const svg = renderSharesSvg(await run(history, equal));
    expect(svg.match(/<polyline /g)).toHaveLength(12);
    expect(svg).not.toMatch(/NaN|Infinity|undefined/);
    expect(unclosed(svg)).toEqual([]);
  });
});

describe("whatif with recorded settings", () => {
  const LATE = 20;
  const noAgentAllowed: Partial<Policy> = { whitelist: new Set(["elsewhere"]), allocationIntervalMs: 2_000 };
  const agentAllowed: Partial<Policy> = { ...noAgentAllowed, whitelist: new Set(["host"]) };
  const late = record(
    new Map([
      [0, noAgentAllowed],
      [LATE, agentAllowed],
    ]),
  );
  const waits = (report: WhatifReport, arm: "recorded" | "baseline" | "other") =>
    [RICH, POOR].map((role) => rowOf(report, arm, role).meanWaitMs ?? 0);

  it("uses the recorded settings in the baseline, including their changes", async () => {
    const report = await run(late, SAME);
    for (const wait of [...waits(report, "recorded"), ...waits(report, "baseline")])
      expect(wait).toBeGreaterThanOrEqual(LATE * 1_000);
    for (const [at, wait] of waits(report, "baseline").entries())
      expect(Math.abs(wait - (waits(report, "recorded")[at] ?? 0))).toBeLessThan(2_500);
  });

  it("reports differences only if the settings differ from the recorded ones", async () => {
    const same = await run(late, { ...SAME, settings: { allocationIntervalMs: 2_000, roleSorter: "drf" } });
    expect(same.other).toEqual(same.baseline);
    expect(same.offers.differing).toBe(0);
    const other = await run(late, { ...SAME, settings: { whitelist: null } });
    for (const [at, wait] of waits(other, "other").entries())
      expect(wait).toBeLessThan((waits(other, "baseline")[at] ?? 0) - 5_000);
  });

  it("applies an overridden setting throughout, and replays changes to the others", async () => {
    const never = await run(late, { ...SAME, settings: { whitelist: new Set() } });
    expect(never.offers.moments).toBeGreaterThan(0);
    for (const role of [RICH, POOR])
      expect(rowOf(never, "other", role)).toMatchObject({ offers: 0, started: 0, waiting: 12 });
  });

  it("frees hoarded resources for another role with an offer timeout or optimistic offers", async () => {
    const hoarded = hoarding();
    const timeout = await run(hoarded, { ...SAME, settings: { offerTimeoutMs: 3_000 } });
    expect(rowOf(timeout, "baseline", POOR)).toMatchObject({ started: 1, meanWaitMs: 60_000 });
    expect(rowOf(timeout, "other", POOR)).toMatchObject({
      started: 1,
      meanWaitMs: expect.closeTo(3_000, -2),
    });
    const optimistic = await run(hoarded, { ...SAME, settings: { optimisticAfterMs: 5_000 } });
    expect(rowOf(optimistic, "other", POOR)).toMatchObject({
      started: 1,
      meanWaitMs: expect.closeTo(4_000, -2),
    });
    const { meanOffered } = rowOf(timeout, "baseline", RICH);
    expect(meanOffered).toBeGreaterThan(0.9);
    expect(rowOf(timeout, "baseline", RICH).meanShare).toBe(0);
  });
});

/**
 * "rich" holds an offer for the only agent and never responds. "poor" gets the agent in the last second, when "rich"
 * leaves.
 */
function hoarding(): History {
  const cluster = new Cluster();
  const rich = cluster.subscribe({ name: RICH, roles: [RICH] });
  const snapshot = encodeSnapshot(cluster.state);
  const before = cluster.log.length;
  cluster.agent(scalars({ cpus: 1, mem: 1_024 }));
  cluster.offer();
  cluster.wait(1_000);
  cluster.subscribe({ name: POOR, roles: [POOR] });
  cluster.wait(60_000);
  cluster.do({ kind: "teardown", frameworkId: rich });
  launchOn(cluster, cluster.offer(), "late");
  return { snapshot, entries: cluster.entries().slice(before) };
}

describe("renderSharesSvg", () => {
  it("escapes role names", () => {
    const shares = [0, 0.5, 1];
    const waits = { waiting: 0, withdrawn: 0, meanWaitMs: null, p99WaitMs: null, waitingTasks: [0, 0, 0] };
    const counts = {
      offers: 0,
      started: 0,
      preempted: 0,
      lostCpuSeconds: 0,
      ...waits,
      meanShare: 0.5,
      meanOffered: 0,
    };
    const role = asId<RoleName>('a<b&"c"\u0007');
    const stats = {
      rows: [{ role, frameworkId: null, name: null, ...counts, shares }],
      workloads: [],
      namespaces: [],
      utilization: {},
    };
    const arms = { recorded: stats, baseline: stats, other: stats };
    const svg = renderSharesSvg({ from: 0, until: 1_000, ...arms });
    expect(svg).toContain("a&lt;b&amp;&quot;c&quot;\ufffd");
    expect(unclosed(svg)).toEqual([]);
  });
});

/** Returns the elements that are not closed in order. Text between tags must contain no markup. */
function unclosed(xml: string): readonly string[] {
  const open: string[] = [];
  const rest = xml.replace(
    /<(\/?)([a-z]+)((?: [a-zA-Z0-9-]+="[^"<>]*")*)(\/?)>/g,
    (_all, end, name, _at, empty) => {
      if (end === "/") {
        if (open.pop() !== name) open.push(`unexpected ${name}`);
      } else if (empty === "") open.push(name);
      return "";
    },
  );
  return /[<>]/.test(rest) || /&(?!amp;|lt;|gt;|quot;)/.test(rest) ? [...open, "stray markup"] : open;
}
