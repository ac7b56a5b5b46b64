// The sizes of jobs, and the store space that their runs take.

import { expect, test } from "vitest";
import { DEFAULT_WORKLOAD_POLICY } from "../../../../src/access/workload-policy.ts";
import {
  JOB_CHARACTERS_MAX,
  JOB_SCHEDULES_MAX,
  NAMESPACE_FINISHED_TASKS_MAX,
  RUN_TASKS_MAX,
} from "../../../../src/frameworks/jobs/core/limits.ts";
import type { RunState } from "../../../../src/frameworks/jobs/core/model.ts";
import { StoreRoom } from "../../../../src/frameworks/jobs/core/store-room.ts";
import { parseJob } from "../../../../src/frameworks/jobs/definitions/parse.ts";
import type { JobDefinition } from "../../../../src/frameworks/jobs/definitions/types.ts";
import { JobsWorld, job, schedule } from "./world.ts";

const EVERY_MINUTE = [schedule("* * * * *")];
const times = <Item>(length: number, item: (at: number) => Item) =>
  Array.from({ length }, (_, at) => item(at));
const runsIn = ({ store }: JobsWorld) => [...store.keys()].filter((key) => key.startsWith("run/")).length;

async function define(world: JobsWorld, definition: JobDefinition): Promise<string> {
  const result = world.jobs?.define(definition, "upsert");
  await world.advance(1);
  return JSON.stringify(await result);
}

test.each<readonly [string, number, (count: number) => JobDefinition]>([
  [
    "JOB_SCHEDULES_MAX",
    JOB_SCHEDULES_MAX,
    (count) => job("a", { schedules: times(count, (at) => schedule("0 3 * * *", { id: `s${at}` })) }),
  ],
  [
    "JOB_CHARACTERS_MAX",
    JOB_CHARACTERS_MAX,
    (count) =>
      job("a", { description: "x".repeat(count - JSON.stringify(job("a", { description: "" })).length) }),
  ],
])("%s is accepted, and one more is refused by name", async (name, maximum, definitionOf) => {
  const world = new JobsWorld();
  expect(await define(world, definitionOf(maximum))).toMatch(/^{"ok":true/);
  expect(await define(world, definitionOf(maximum + 1))).toContain(`(${name})`);
});

test.each([
  [{ TEPUI_SHARED_VOLUMES: "maybe" }, /TEPUI_SHARED_VOLUMES.*must be true or false/],
  [{ TEPUI_PRIORITY: "5" }, /TEPUI_PRIORITY.*has no effect on a job/],
])("the labels %j are refused by name", async (labels, error) => {
  expect(await define(new JobsWorld(), job("a", { labels }))).toMatch(error);
});

test("a long regular expression is refused by name", () => {
  const constraints = [{ attribute: "rack", operator: "LIKE", value: "a".repeat(5_000) }];
  const parsed = parseJob({ id: "a", run: { cmd: "true", placement: { constraints } } });
  expect(JSON.stringify(parsed)).toContain("CONSTRAINT_REGEX_CHARACTERS_MAX");
});

test("large jobs that are due together all start", async () => {
  const world = new JobsWorld({ agents: 0 });
  const run = { env: { DATA: "x".repeat(700_000) } };
  for (const id of ["a", "b", "c", "d"]) await define(world, job(id, { run, schedules: EVERY_MINUTE }));
  await world.advance(60);
  expect(runsIn(world)).toBe(4);
});

test("a job with more runs than one transaction holds can be deleted", async () => {
  const world = new JobsWorld({ agents: 0 });
  await define(world, job("a"));
  for (let at = 0; at < 400; at++) void world.jobs?.start("a");
  await world.advance(1);
  void world.jobs?.remove("a", { stopRuns: true });
  await world.advance(1);
  expect([...world.store.keys()]).toEqual(["framework"]);
});

test.each([
  ["waiting runs do not pile up", 0, 1],
  ["the job keeps running, and its history does not grow", 1, 5],
])("while the store is full, %s", async (_, agents, created) => {
  const world = new JobsWorld({ agents });
  await define(world, job("a", { schedules: EVERY_MINUTE }));
  world.isStoreFull = true;
  await world.advance(330);
  expect([world.runs.size, runsIn(world)]).toEqual([created, 1]);
});

test("a namespace's history keeps NAMESPACE_FINISHED_TASKS_MAX tasks, and other histories stay", () => {
  const room = new StoreRoom(undefined);
  room.namespaces = { policies: new Map([["shop", DEFAULT_WORKLOAD_POLICY]]), hasClusterNetwork: false };
  const finished = (jobId: string, at: number) =>
    ({ run: { id: `${jobId}@${at}`, jobId, end: { at } }, tasks: { size: RUN_TASKS_MAX } }) as RunState;
  const count = NAMESPACE_FINISHED_TASKS_MAX / RUN_TASKS_MAX + 1;
  const all = ["shop", "other"].flatMap((name) => times(count, (at) => finished(`${name}.j${at}`, at)));
  const state = { runs: new Map(all.map((each) => [each.run.id, each])) };
  expect(room.onFinished(state, finished("shop.j1", 1))).toEqual(["shop.j0@0"]);
  expect(room.onFinished(state, finished("other.j1", 1))).toEqual([]);
});
