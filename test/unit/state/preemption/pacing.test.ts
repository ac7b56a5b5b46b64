// With a search schedule, as on the leader, a pass does bounded work and leaves unused resources to ordinary offers.
import { expect, it } from "vitest";
import { asId, asMillis } from "../../../../src/kernel/ids.ts";
import { decide } from "../../../../src/state/decide.ts";
import { evolve } from "../../../../src/state/evolve.ts";
import {
  CANDIDATE_WORK,
  FIRST_REQUEST_WAIT_MS,
  ORDINARY_OFFER_WAIT_MS,
  PASS_WORK_MAX,
} from "../../../../src/state/scheduling/limits.ts";
import { SearchSchedule } from "../../../../src/state/scheduling/schedule.ts";
import { scalars } from "../support/cluster.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

/** Returns a function that runs a pass after a delay, and returns the agents of the preemptions that it would start. */
function pacedPasses(cluster: PreemptingCluster): (afterMs: number) => readonly string[] {
  const searches = new SearchSchedule();
  return (afterMs) => {
    cluster.wait(afterMs);
    const decision = decide(cluster.state, { kind: "preempt" }, { ...cluster.context(), searches });
    const events = decision.kind === "accepted" ? decision.events : [];
    return events.flatMap((event) => (event.kind === "PreemptionStarted" ? [event.preemption.agentId] : []));
  };
}

it("continues an unfinished search in the next pass", () => {
  const cluster = new PreemptingCluster();
  const [crowded, last] = [cluster.cpuAgent(PASS_WORK_MAX / 1_000), cluster.cpuAgent(1)];
  const frameworkId = cluster.team("web");
  cluster.run(frameworkId, last, { low: 1 }, { priority: -1 });
  cluster.request(frameworkId, { demands: [demand("web", 1)] });
  const task = {
    frameworkId,
    agentId: crowded,
    resources: scalars({ cpus: 0.001 }),
    wire: {},
    executor: null,
  };
  for (let at = 0; at < PASS_WORK_MAX; at++)
    evolve(
      cluster.state,
      { kind: "TaskLaunched", ...task, role: asId("web"), taskId: asId(`t${at}`) },
      asMillis(cluster.now),
    );
  const pass = pacedPasses(cluster);
  expect([pass(0), pass(0)]).toEqual([[], [last]]);
});

it("searches no agent for victims while no task has a lower priority", () => {
  const cluster = new PreemptingCluster();
  const frameworkId = cluster.team("web");
  const agents = 20;
  for (let at = 0; at < agents; at++) cluster.run(frameworkId, cluster.cpuAgent(1), { [`t${at}`]: 1 });
  const workFor = (count: number) => {
    const demands = Array.from({ length: count }, (_, at) => ({ ...demand("web", 1), name: `d${at}` }));
    cluster.request(frameworkId, { demands });
    const searches = new SearchSchedule();
    decide(cluster.state, { kind: "preempt" }, { ...cluster.context(), searches });
    return searches.work;
  };
  expect(workFor(3) - workFor(2)).toBeLessThan(agents * CANDIDATE_WORK);

  const last = cluster.cpuAgent(1);
  cluster.run(frameworkId, last, { low: 1 }, { priority: -1 });
  expect(pacedPasses(cluster)(0)).toEqual([last]);
});

it("holds unused resources only if ordinary offers have not launched the task", () => {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(1);
  cluster.quota("web", { cpus: 1 });
  cluster.team("web", { demands: [demand("web", 1)] });
  const pass = pacedPasses(cluster);
  expect([pass(0), pass(ORDINARY_OFFER_WAIT_MS)]).toEqual([[], [agentId]]);
});

it("gives a new framework time to send REQUEST before it reclaims its guarantee", () => {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(1);
  cluster.quota("web", { cpus: 1 });
  cluster.run(cluster.team("batch"), agentId, { borrower: 1 });
  cluster.subscribe({ roles: [asId("web")] });
  const pass = pacedPasses(cluster);
  expect([pass(0), pass(FIRST_REQUEST_WAIT_MS - 1), pass(1)]).toEqual([[], [], [agentId]]);
});
