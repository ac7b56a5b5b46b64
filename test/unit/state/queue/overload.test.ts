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
