// The test of the work queue, as a user would write it. It is the same for every bug.
import assert from "node:assert/strict";
import { Store } from "../../../../src/frameworks/sdk/index.ts";
import type { Cluster, Fault } from "../../../../src/testkit/index.ts";
import { type Bug, JOBS, WorkQueue } from "./work-queue.ts";

const FAULTS: readonly Fault[] = [
  "scheduler dies",
  "leader dies",
  "connection reset",
  "partition",
  "agent lost",
];

export function scenario(bug?: Bug, faults = FAULTS) {
  return async (cluster: Cluster): Promise<void> => {
    await cluster.start((connection) => new WorkQueue(connection, bug).start());
    await cluster.run("3 minutes", { faults });
    await cluster.run("2 minutes");
    const ended = cluster.tasks().filter(({ state }) => state === "TASK_FINISHED" || state === "TASK_KILLED");
    for (const { name, hangs } of JOBS) {
      const runs = ended.filter(({ id }) => id.startsWith(`${name}.`)).length;
      assert(runs <= 1, `${name} ran ${runs} times`);
      assert(runs === 1 || hangs, `${name} never finished`);
    }
    for (const { task } of cluster.containers()) assert.fail(`${task} still runs`);
    const done = await new Store({ ...cluster.connection(), name: "queue" }).get("done");
    assert.equal(Number(done?.value), JOBS.length);
  };
}

export const test = scenario(
  (new URL(import.meta.url).searchParams.get("bug") ?? undefined) as Bug | undefined,
);
