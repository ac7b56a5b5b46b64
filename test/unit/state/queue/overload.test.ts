// A slow framework keeps the offers that it is launching into, unless other work needs them.
import { expect, it } from "vitest";
import { decide } from "../../../../src/state/decide.ts";
import { SearchSchedule } from "../../../../src/state/scheduling/schedule.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";
import { Lab } from "./lab.ts";

it("refuses no launch of services that take longer than three seconds to respond", async () => {
  const lab = new Lab({ cpus: [16, 16, 16, 16, 16, 16], preemption: true, latencyMs: 1_500 });
  await lab.run(30);
  for (const role of ["a", "b", "c"]) await lab.service(`/${role}/web`, { role, cpus: 1, instances: 20 });
  await lab.run(60);
  const wasted = lab.events.filter(({ kind }) => kind === "TaskRefused" || kind === "OffersRescinded");
  expect([lab.launches.length, wasted.length]).toEqual([60, 0]);
});

it.each([
  ["its own demand after 30 s", true, 30],
  ["another framework after 3 s", false, 3],
])("takes an unanswered offer for %s", (_, isOwn, seconds) => {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(4);
  const [slow, other] = [cluster.team("a"), cluster.team("b")];
  for (const role of ["a", "b"]) cluster.quota(role, { cpus: 1 });
  cluster.offerOn(slow, agentId);
  cluster.request(isOwn ? slow : other, { demands: [demand(isOwn ? "a" : "b", 1, { preemptible: true })] });
  const searches = new SearchSchedule();
  const rescindsAfter = (ms: number) => {
    cluster.wait(ms);
    const decision = decide(cluster.state, { kind: "preempt" }, { ...cluster.context(), searches });
    return decision.kind === "accepted" && decision.events.some(({ kind }) => kind === "OffersRescinded");
  };
  expect([0, 1_000 * seconds - 500, 500].map(rescindsAfter)).toEqual([false, false, true]);
});

it("rescinds offers only on the agent where other work has victims", () => {
  const cluster = new PreemptingCluster();
  const agentIds = [cluster.cpuAgent(4), cluster.cpuAgent(1), cluster.cpuAgent(1)] as const;
  const [slow, large, borrower] = [cluster.team("a"), cluster.team("b"), cluster.team("c")];
  cluster.run(borrower, agentIds[0], { victim: 3 });
  cluster.quota("a", { cpus: 3 });
  cluster.quota("b", { cpus: 3 });
  cluster.request(large, { demands: [demand("b", 3)] });
  cluster.tick();
  expect(cluster.victims()).toEqual(["victim"]);
  cluster.do({ kind: "revive", frameworkId: slow, roles: [] });
  expect(cluster.allocate().map(({ agentId }) => agentId)).toEqual(expect.arrayContaining(agentIds.slice(1)));
  cluster.request(slow, { demands: [demand("a", 1, { count: 3 })] });
  const decision = decide(
    cluster.state,
    { kind: "preempt" },
    { ...cluster.context(), searches: new SearchSchedule() },
  );
  const events = decision.kind === "accepted" ? decision.events : [];
  expect(events.filter(({ kind }) => /Rescinded|Started/.test(kind))).toMatchObject([
    { kind: "PreemptionStarted", preemption: { agentId: agentIds[0] } },
  ]);
});

it.each([
  ["leaves the ports in another offer", {}, false],
  ["takes the ports of another offer for a task that needs one", { dynamicPorts: 1 }, true],
])("the first offer of a grant %s", (_, needs, isRescinded) => {
  const cluster = new PreemptingCluster();
  const ports = {
    name: "ports",
    meta: "",
    value: { kind: "ranges", ranges: [{ begin: 31_000, end: 32_000 }] },
  };
  const agentId = cluster.cpuAgent(4, [ports] as never);
  const [slow, large, borrower] = [cluster.team("a"), cluster.team("b"), cluster.team("c")];
  cluster.run(borrower, agentId, { victim: 3 });
  cluster.quota("b", { cpus: 3 });
  cluster.request(large, { demands: [demand("b", 3, needs)] });
  cluster.tick();
  cluster.tick(cluster.state.policy.preemptionNoticeMs);
  cluster.stopKilled();
  expect(cluster.offerOn(slow, agentId)).toBeDefined();
  cluster.tick();
  const counts = () => [cluster.offersOf(large).length, cluster.offersOf(slow).length];
  expect(counts()).toEqual([1, Number(!isRescinded)]);
  // The framework may need a port that it has not stated.
  cluster.decline(
    large,
    cluster.offersOf(large).map(({ id }) => id),
    0,
  );
  cluster.tick(1_000);
  expect(counts()).toEqual([1, 0]);
  expect(cluster.offersOf(large)[0]?.resources.map(({ name }) => name)).toContain("ports");
});

it.each([
  ["few grants if it has room elsewhere", {}, (grants: number) => grants < 30],
  ["grants at its limit", { a: { limits: { cpus: 100 } } }, (grants: number) => grants >= 100],
])("an update that stops first gets %s", async (_, roles, isExpected) => {
  const lab = new Lab({ cpus: Array<number>(50).fill(8), preemption: true, latencyMs: 100, roles });
  const app = {
    cpus: 1,
    instances: 100,
    upgradeStrategy: { minimumHealthCapacity: 0.8, maximumOverCapacity: 0 },
  };
  await lab.service("/a/web", app);
  await lab.run(10);
  const from = lab.events.length;
  await lab.service("/a/web", { ...app, cmd: "new" });
  await lab.run(30);
  expect(lab.launches).toHaveLength(200);
  expect(lab.events.slice(from).filter(({ kind }) => kind === "PreemptionStarted").length).toSatisfy(
    isExpected,
  );
});
