// The cost of a run does not depend on the length of the queue. Work is counted as lookups of runs.
import { expect, test, vi } from "vitest";
import type { Run } from "../../../../src/frameworks/jobs/core/model.ts";
import { frontOf } from "../../../../src/frameworks/jobs/core/queue/front.ts";
import { compareByTurn, inTurn } from "../../../../src/frameworks/jobs/core/queue/run-group.ts";
import { WaitingRuns } from "../../../../src/frameworks/jobs/core/queue/waiting-runs.ts";
import { startJobs } from "../../../../src/frameworks/jobs/core/start.ts";
import type { RunSpec } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { newTaskPlacement } from "../../../../src/frameworks/jobs/place-task.ts";
import { createCalendar } from "../../../../src/frameworks/jobs/schedule/calendar.ts";
import { steadyClock } from "../../../../src/frameworks/runtime/steady-time.ts";
import { DEMANDS_MAX } from "../../../../src/frameworks/sdk/pure.ts";
import { seededRandom } from "../../../../src/kernel/random.ts";
import { fc } from "../../../support/seeded.ts";
import { VirtualClock } from "../../raft/support/virtual-clock.ts";
import { scalar } from "../services/placement/samples.ts";
import { job } from "./world.ts";

function runOf(at: number, run: Partial<RunSpec> = {}, createdBy = "ann"): Run {
  const [id, work] = [String(at).padStart(19, "0"), job("a", { run }).run];
  return { id, jobId: "a", work, createdAt: at, createdBy, launchBy: 1e15, cause: { kind: "request" } };
}

async function lookupsOfOneRun(waiting: number): Promise<number> {
  const runs = Array.from({ length: waiting }, (_, at) => runOf(at));
  const jobs = startJobs(
    {
      clock: steadyClock(new VirtualClock()),
      random: seededRandom(1),
      calendar: createCalendar(),
      place: newTaskPlacement(() => undefined),
      persist: async () => undefined,
      send: () => undefined,
    },
    [
      { kind: "job", id: "a", value: job("a") },
      ...runs.map((value) => ({ kind: "run", id: value.id, value }) as const),
    ],
  );
  await jobs.handle({ kind: "subscribed", frameworkId: "f" });
  const lookups = vi.spyOn(jobs.state().runs, "get");
  const [id, resources] = [{ value: "x" }, [scalar("cpus", 1), scalar("mem", 1_000)]];
  jobs.needsVolumes();
  await jobs.handle({
    kind: "offers",
    offers: [{ id, framework_id: id, agent_id: id, hostname: "x", resources }],
  });
  await jobs.handle({
    kind: "status",
    status: { task_id: { value: `a_${runOf(0).id}.0.1` }, state: "TASK_FINISHED" },
  });
  expect(jobs.state().jobs.get("a")?.progress.successCount).toBe(1);
  expect(jobs.demand()[0]?.id).toBe(runOf(1).id);
  return lookups.mock.calls.length;
}

test("a launch, its end and the next statement cost the same in a longer queue", async () => {
  expect(await lookupsOfOneRun(4 * DEMANDS_MAX)).toBe(await lookupsOfOneRun(DEMANDS_MAX + 1));
});

test("the groups merge into the order of the queue after any changes", async () => {
  const work = fc.record({ cpus: fc.integer({ min: 1, max: 3 }), priority: fc.nat(2) });
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(12), fc.option(work)), { size: "medium" }), (changes) => {
      const [waiting, expected] = [new WaitingRuns(), new Map<string, Run>()];
      for (const [at, fields] of changes) {
        const run = runOf(at, fields ?? {});
        waiting.put(run);
        expected.set(run.id, run);
        if (fields === null) for (const each of [waiting, expected]) each.delete(run.id);
      }
      expect([...inTurn(waiting.groups(), () => true)]).toEqual([...expected.values()].sort(compareByTurn));
    }),
  );
});

test("the front has an even share for each namespace and owner, with revocable runs last", () => {
  const waiting = new WaitingRuns();
  for (const [owner, count, work] of [
    ["ann", 600, { role: "lab", revocable: true }],
    ["ann", 600, { role: "lab" }],
    ["bob", 50, { role: "lab/gpu" }],
    ["cy", 600, { role: "shop" }],
    ["dee", 100, { role: "web" }],
  ] as const)
    for (let at = 0; at < count; at++) waiting.put(runOf(waiting.size, work, owner));
  const byOwner = Map.groupBy(frontOf(waiting.groups()), ({ createdBy }) => createdBy);
  expect([...byOwner.values()].map((own) => [own[0]?.createdAt, own.length])).toEqual([
    [600, 400],
    [1_200, 50],
    [1_250, 450],
    [1_850, 100],
  ]);
});
