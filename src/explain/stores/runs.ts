// Reads the runs of jobs from their store.
import type { Run, Task } from "../../frameworks/jobs/core/model.ts";
import type { ClusterState } from "../../state/model.ts";
import type { ActiveRun } from "../workloads/job.ts";
import { type Inflate, readRecord, readRecords } from "./store-records.ts";

export function withTasks(state: ClusterState, inflate: Inflate, runs: readonly Run[]): readonly ActiveRun[] {
  const active = new Map(runs.map((run) => [run.id, { run, tasks: [] as Task[] }]));
  const runOf = (key: string) => active.get(key.split("/").at(-2) ?? "");
  for (const [key, task] of readRecords(state, "jobs", "task/", inflate, (each) => runOf(each) !== undefined))
    runOf(key)?.tasks.push(task);
  return [...active.values()];
}

export function findRun(state: ClusterState, id: string, inflate: Inflate): Run | undefined {
  return readRecord(state, "jobs", `run/${id}`, inflate);
}
