// The jobs core after its store was restored from a backup.

import { expect, test } from "vitest";
import { lostRunMessage } from "../../../../src/frameworks/jobs/core/adoption.ts";
import { RESTORE, replaceAll, survivorOf } from "../runtime/survivors.ts";
import { JobsWorld, job, RESTART_ON_FAILURE, schedule } from "./world.ts";

/** @returns the states of the findings */
function restore(world: JobsWorld, backup: ReadonlyMap<string, string>): readonly string[] {
  world.crash();
  replaceAll(world.store, backup);
  world.runs.clear();
  world.start(RESTORE);
  const tasks = [...world.tasks.values()]
    .filter(({ state }) => state === "TASK_RUNNING")
    .map(({ request, agent }) =>
      survivorOf({
        name: request.jobId,
        task_id: { value: request.taskId },
        agent_id: { value: agent },
        command: {
          environment: {
            variables: Object.entries(request.work.env).map(([name, value]) => ({ name, value: `${value}` })),
          },
        },
      }),
    );
  const live = new Set(tasks.map(({ info }) => info.task_id.value));
  void world.jobs?.adopter.adopt({ tasks, agents: [], live });
  return tasks.map((task) => world.jobs?.adopter.classify(task, live).state ?? "");
}

function resultsOf({ runs }: JobsWorld) {
  return [...runs.values()].map(({ end }) => end?.message ?? end?.outcome);
}

test("a scheduled run is adopted, and its occurrence does not run again", async () => {
  const world = new JobsWorld({ behave: () => ({ seconds: 100 }) });
  const schedules = [schedule("*/10 * * * *", { concurrencyPolicy: "REPLACE" })];
  void world.jobs?.define(job("a", { schedules }), "create");
  await world.advance(10);
  const backup = new Map(world.store);
  await world.advance(620);
  expect(restore(world, backup)).toEqual(["adopted"]);
  await world.advance(200);
  expect([world.launches, resultsOf(world)]).toEqual([["a"], ["succeeded"]]);
  await world.advance(400);
  expect(world.launches).toEqual(["a", "a"]);
});

test("tasks whose results were lost do not run twice without a restart policy", async () => {
  const world = new JobsWorld({ behave: ({ index }) => ({ seconds: index === 1 ? 100 : 1 }) });
  void world.jobs?.define(job("a", { run: { instances: 3 } }), "create");
  await world.advance(1);
  const backup = new Map(world.store);
  void world.jobs?.start("a");
  await world.advance(10);
  restore(world, backup);
  await world.advance(200);
  expect([...world.started.values()]).toEqual([1, 1, 1]);
  expect(resultsOf(world)).toEqual(["2 of 3 tasks failed; task 0: the task's result was lost in a restore"]);
});

test("a later attempt is adopted, and the next one gets a new task id", async () => {
  const world = new JobsWorld({ behave: ({ attempt }) => ({ seconds: 20, fails: attempt < 3 }) });
  void world.jobs?.define(job("a", { run: { restart: RESTART_ON_FAILURE } }), "create");
  void world.jobs?.start("a");
  await world.advance(5);
  const backup = new Map(world.store);
  await world.advance(25);
  restore(world, backup);
  await world.advance(100);
  expect([...world.tasks].map(([id, { state }]) => [id.split(".").at(-1), state])).toEqual([
    ["1", "TASK_FAILED"],
    ["2", "TASK_FAILED"],
    [`${RESTORE.counterBase + 3}`, "TASK_FINISHED"],
  ]);
  expect(resultsOf(world)).toEqual(["succeeded"]);
});

test("the task of an unknown job is an orphan", async () => {
  const world = new JobsWorld({ behave: () => ({ seconds: 100 }) });
  void world.jobs?.define(job("a"), "create");
  void world.jobs?.start("a");
  await world.advance(5);
  expect(restore(world, new Map())).toEqual(["orphan"]);
});

test("a run that the restore has lost continues with its arguments and environment", async () => {
  const world = new JobsWorld({ behave: () => ({ seconds: 20 }) });
  void world.jobs?.define(job("a", { run: { instances: 2, parallel: 1 } }), "create");
  await world.advance(1);
  const backup = new Map(world.store);
  void world.jobs?.start("a", { args: ["--dry-run"], env: { RATE: "2" } });
  await world.advance(5);
  restore(world, backup);
  await world.advance(100);
  const launches = [...world.tasks.values()].map(({ request: { work } }) => `${work.cmd} ${work.env.RATE}`);
  expect(launches).toEqual(["true '--dry-run' 2", "true '--dry-run' 2"]);
});

test("a lost submission is not adopted by a job of the same name", async () => {
  const world = new JobsWorld({ behave: () => ({ seconds: 100 }) });
  void world.jobs?.define(job("a"), "create");
  await world.advance(1);
  const backup = new Map(world.store);
  void world.jobs?.submit({ definition: job("a"), after: [], held: false });
  await world.advance(10);
  expect(restore(world, backup)).toEqual(["orphan"]);
});

test("a restore explains only the absence of runs from between the backup and the restore", () => {
  const ids = ["nonsense", ...[4, 5, 8, 9].map((second) => `1970010100000${second}abcde`)];
  const lost = ids.filter((id) => lostRunMessage({ ...RESTORE, backupAt: 5_500, at: 8_500 }, id));
  expect(lost).toEqual(["19700101000005abcde", "19700101000008abcde"]);
});
