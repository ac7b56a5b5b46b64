// Measures events per second for commands that carry 100 events each: batched status updates, and ACCEPTs that launch
// 100 tasks. Each round has a new cluster.
import { STATUSES_PER_FRAME_MAX } from "../../src/contract/agent-protocol.ts";
import { cost, rate, reference, type Table } from "../suite/table.ts";
import type { BenchCluster } from "./cluster.ts";
import { withCluster } from "./program.ts";
import { medianOf } from "./results.ts";
import { measureEventCount, type Round } from "./rounds.ts";
import { createFixture, launchLoop, statusBatchLoop } from "./workloads.ts";

const WARM_UP_EVENTS = 30_000;
const STATUS_UPDATES = 70_000;

interface Run {
  readonly statuses: Round;
  readonly launches: Round;
}

export async function measureEvents(rounds: number, launches: number): Promise<Table> {
  const runs: Run[] = [];
  for (let round = 1; round <= rounds; round++) {
    console.error(`events: round ${round} of ${rounds}`);
    runs.push(await withCluster({}, (cluster) => measureRun(cluster, launches)));
  }
  return {
    id: "events",
    columns: ["Event", "Masters", "Events/s", "Leader's CPU per event", "Follower's", "Client's"],
    // `--against` matches rows by their first cells, which earlier commits have too.
    rows: [
      ["task launch", "Tepui", ...figuresOf(runs.map(({ launches }) => launches))],
      ["status update", "Tepui", ...figuresOf(runs.map(({ statuses }) => statuses))],
    ],
  };
}

/** The work is fixed instead of the time, so that every run ends with the same number of tasks. */
async function measureRun(cluster: BenchCluster, count: number): Promise<Run> {
  const fixture = await createFixture(cluster.leader.api, { tasksPerAgent: STATUSES_PER_FRAME_MAX });
  const statuses = await measureEventCount(cluster, WARM_UP_EVENTS, STATUS_UPDATES, (tally) =>
    statusBatchLoop(fixture, tally),
  );
  const launches = await measureEventCount(cluster, WARM_UP_EVENTS, count, await launchLoop(fixture));
  fixture.close();
  return { statuses, launches };
}

function figuresOf(rounds: readonly Round[]) {
  const micros = (part: keyof Round["cpu"]) => medianOf(rounds, ({ cpu, events }) => cpu[part] / events);
  return [
    rate(medianOf(rounds, eventRate)),
    cost(micros("leader"), "µs"),
    cost(micros("followers") / 2, "µs"),
    reference(micros("client"), "µs"),
  ];
}

function eventRate({ events, seconds }: Round): number {
  return events / seconds;
}
