// Measures the masters' memory under churn. The cluster is filled with tasks that stay. Further tasks are then launched
// 100 at a time and finish immediately, so its size stays constant.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { type FromAgent, type RunTasks, STATUSES_PER_FRAME_MAX } from "../../src/contract/agent-protocol.ts";
import { taskInfoOf } from "../../src/contract/codec/encoded.ts";
import type { LocalProcess } from "../../src/host/daemons/local-cluster.ts";
import { cost, type Table } from "../suite/table.ts";
import { type BenchCluster, megabytesOf } from "./cluster.ts";
import { INSPECTED, readHeap } from "./heap.ts";
import { withCluster } from "./program.ts";
import { medianOf } from "./results.ts";
import { measureEventCount } from "./rounds.ts";
import { createFixture, fail, launchLoop } from "./workloads.ts";

/** Leaves room below TASKS_PER_FRAMEWORK_MAX for the tasks that are about to finish. */
const STAYING_TASKS = 360_000;
const RESIDENT_TO_LIVE_MAX = 2.5;
const SAMPLE_MS = 200;
const MIB = 1024 * 1024;

/** @param launches the number of tasks that finish */
export function measureMemory(launches: number): Promise<Table> {
  return withCluster({ nodeFlags: INSPECTED }, async (cluster) => {
    const masters = [cluster.leader, ...cluster.followers];
    const samples: (readonly number[])[] = [];
    let staying = 0;
    const fixture = await createFixture(cluster.leader.api, {
      onRun(run, agentId) {
        if (staying >= STAYING_TASKS) return finished(run, agentId);
        staying += run.tasks.length;
        return [];
      },
    });
    const sampler = setInterval(async () => {
      if (staying >= STAYING_TASKS) samples.push(await Promise.all(masters.map(megabytesOf)));
    }, SAMPLE_MS).unref();
    console.error(`memory: ${STAYING_TASKS} tasks that stay, then ${launches} that finish`);
    let live: readonly number[] = [];
    const start = await launchLoop(fixture, {
      onUpdate: () => undefined,
      async beforeClose() {
        clearInterval(sampler);
        await checkNoneRefused(cluster.leader);
        live = await Promise.all(masters.map((master) => liveMegabytes(cluster, master)));
      },
    });
    await measureEventCount(cluster, STAYING_TASKS, launches, start);
    fixture.close();
    return toTable(samples, live);
  });
}

/** @param samples the resident memory of the leader and the followers, in the order of `live` */
function toTable(samples: readonly (readonly number[])[], live: readonly number[]): Table {
  const masters = live.map((heap, i) => {
    const resident = samples.map((sample) => sample[i] ?? 0);
    return { heap, median: medianOf(resident, Number), peak: Math.max(...resident) };
  });
  const ratio = Math.max(...masters.map(({ heap, peak }) => peak / heap));
  return {
    id: "memory",
    columns: ["Master", "Live heap", "Resident, median", "Resident, peak"],
    rows: masters.map(({ heap, median, peak }, i) => [
      i === 0 ? "leader" : `follower ${i}`,
      ...[heap, median, peak].map((value) => cost(value, "MiB")),
    ]),
    targets: [
      {
        name: "a master's resident memory under churn",
        figure: cost(ratio, "× live heap"),
        bound: RESIDENT_TO_LIVE_MAX,
      },
    ],
  };
}

/** The statuses have no UUID, so they need no acknowledgement and the tasks complete immediately. */
function finished({ framework, tasks, role }: RunTasks, agentId: string): readonly FromAgent[] {
  const timestamp = Date.now() / 1000;
  const statuses = tasks.map((task) => ({
    frameworkId: framework.id?.value ?? "",
    latestState: "TASK_FINISHED" as const,
    status: {
      task_id: taskInfoOf(task, role).task_id,
      agent_id: { value: agentId },
      state: "TASK_FINISHED" as const,
      source: "SOURCE_EXECUTOR" as const,
      timestamp,
    },
  }));
  return Array.from({ length: Math.ceil(statuses.length / STATUSES_PER_FRAME_MAX) }, (_, i) => ({
    kind: "statuses",
    statuses: statuses.slice(i * STATUSES_PER_FRAME_MAX, (i + 1) * STATUSES_PER_FRAME_MAX),
  }));
}

async function checkNoneRefused({ api }: LocalProcess): Promise<void> {
  const response = await fetch(`http://${api}/metrics/snapshot`);
  const refused = ((await response.json()) as Readonly<Record<string, number>>)["master/tasks_error"] ?? 0;
  if (refused > 0) fail(`the leader refused ${refused} launches`);
}

async function liveMegabytes({ dataDirectory }: BenchCluster, { name }: LocalProcess): Promise<number> {
  const heap = await readHeap(await readFile(join(dataDirectory, "logs", `${name}.log`), "utf8"));
  const bytes = await heap.liveBytes();
  heap.close();
  return bytes / MIB;
}
