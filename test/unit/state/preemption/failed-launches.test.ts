// Work whose launches fail must not preempt again and again.
import { expect, it } from "vitest";
import { reportDemand } from "../../../../src/explain/queue/demand-report.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { asId, asMillis } from "../../../../src/kernel/ids.ts";
import type { TaskStateName } from "../../../../src/state/model.ts";
import {
  LAUNCH_BACKOFF_MS_MAX,
  LAUNCH_BACKOFF_RESET_MS,
  LAUNCH_FAILURE_WINDOW_MS,
} from "../../../../src/state/scheduling/limits.ts";
import { scalars, taskSpec } from "../support/cluster.ts";
import { demand, PreemptingCluster } from "../support/preempting-cluster.ts";

const FRONT = demand("web", 1, { name: "/web/front" });

/** One CPU, which is guaranteed to `web`. `batch` takes it whenever it is free. */
function setUp({ isSilent = false } = {}) {
  const cluster = new PreemptingCluster();
  const agentId = cluster.cpuAgent(1);
  cluster.quota("web", { cpus: 1 });
  const batch = cluster.team("batch");
  const web = isSilent ? cluster.subscribe({ roles: [asId("web")] }) : cluster.team("web");
  let round = 0;

  function wantRoom(): void {
    cluster.do({ kind: "suppress", frameworkId: web, roles: [] });
    cluster.run(batch, agentId, { [`batch-${++round}`]: 1 });
    if (isSilent) cluster.do({ kind: "revive", frameworkId: web, roles: [] });
    else cluster.request(web, { demands: [FRONT] });
  }

  /** Launches a task after a preemption. Returns how many seconds the preemption took to start. */
  function preempt(): number {
    let seconds = 0;
    for (cluster.tick(0); cluster.victims().length === 0 && seconds < 1_000; seconds += 10)
      cluster.tick(10_000);
    cluster.tick(1_000);
    cluster.stopKilled();
    cluster.tick();
    const offers = isSilent ? cluster.allocate() : cluster.offersOf(web);
    cluster.accept(offers, [taskSpec(`web-${round}`, agentId, { resources: scalars({ cpus: 1 }) })]);
    cluster.tick(0);
    return seconds;
  }

  function attempt(...states: readonly (TaskStateName | number)[]): number {
    wantRoom();
    const seconds = preempt();
    for (const each of states) {
      if (typeof each === "number") cluster.wait(each);
      else cluster.report(web, `web-${round}`, each);
    }
    return seconds;
  }
  return { cluster, web, wantRoom, attempt };
}

it("doubles the wait with each failed launch, up to a limit, and forgets old failures", () => {
  const { cluster, attempt } = setUp();
  const waits = Array.from({ length: 8 }, () => attempt("TASK_FAILED"));
  expect(waits).toEqual([0, 10, 20, 40, 80, 160, 300, 300]);
  cluster.wait(LAUNCH_BACKOFF_MS_MAX + LAUNCH_BACKOFF_RESET_MS);
  expect([attempt("TASK_FAILED"), attempt("TASK_FAILED")]).toEqual([0, 10]);
});

it("also backs off the guarantee of a framework that states no demand", () => {
  const { attempt } = setUp({ isSilent: true });
  expect(Array.from({ length: 3 }, () => attempt("TASK_FAILED"))).toEqual([0, 10, 20]);
});

it.each([
  [10, "crashes at once", ["TASK_RUNNING", 5_000, "TASK_FAILED"]],
  [10, "fails after a long pull", [2 * LAUNCH_FAILURE_WINDOW_MS, "TASK_FAILED"]],
  [0, "fails after it has run for a while", ["TASK_RUNNING", LAUNCH_FAILURE_WINDOW_MS, "TASK_FAILED"]],
  [0, "finishes", ["TASK_RUNNING", "TASK_FINISHED"]],
  [0, "is killed", ["TASK_KILLED"]],
] as const)("waits %i s after a task that %s", (seconds, _name, states) => {
  const { attempt } = setUp();
  attempt(...states);
  expect(attempt()).toBe(seconds);
});

it("explains the backoff, also after a failover", () => {
  const { cluster, web, wantRoom, attempt } = setUp();
  attempt("TASK_FAILED");
  attempt("TASK_FAILED");
  cluster.failOver();
  wantRoom();
  const stated = assertDefined(cluster.state.preemption.statements.get(web)?.demands[0], "the demand");
  expect(reportDemand(cluster.state, asMillis(cluster.now), web, stated)).toMatchObject({
    verdict: { kind: "backs-off", cause: "launch-failed", failures: 2 },
    text: expect.stringMatching(
      /^backing off, because its launch failed after the last 2 preemptions; the next one can start at /,
    ),
  });
});
