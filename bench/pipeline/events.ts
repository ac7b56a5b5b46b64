// Measures events per second for commands that carry 100 events each: batched status updates, and ACCEPTs that launch
// 100 tasks. The masters of this checkout alternate with those of an earlier commit, each time in a new cluster.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { STATUSES_PER_FRAME_MAX } from "../../src/contract/agent-protocol.ts";
import { unpackVersion } from "../../test/support/old-version.ts";
import { type Cell, cost, rate, reference, type Table } from "../suite/table.ts";
import type { BenchCluster } from "./cluster.ts";
import { withCluster } from "./program.ts";
import { medianOf } from "./results.ts";
import { measureEventCount, type Round } from "./rounds.ts";
import { createFixture, launchLoop, statusBatchLoop } from "./workloads.ts";

/** The first release. */
const PEER = "af42ffb";
const LAUNCH_RATIO_MIN = 1.3;
const WARM_UP_EVENTS = 30_000;
const STATUS_UPDATES = 70_000;

interface Run {
  readonly statuses: Round;
  readonly launches: Round;
}

export async function measureEvents(rounds: number, launches: number): Promise<Table> {
  const directory = await mkdtemp(join(tmpdir(), "tepui-bench-peer-"));
  const own: Run[] = [];
  const peer: Run[] = [];
  try {
    const sources = await unpackVersion(PEER, directory);
    for (let round = 1; round <= rounds; round++) {
      console.error(`events: round ${round} of ${rounds}`);
      own.push(await withCluster({}, (cluster) => measureRun(cluster, launches)));
      peer.push(await withCluster({ sources }, (cluster) => measureRun(cluster, launches)));
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  return toTable(own, peer);
}

/** The work is fixed instead of the time, so that both commits end with the same number of tasks. */
async function measureRun(cluster: BenchCluster, count: number): Promise<Run> {
  const fixture = await createFixture(cluster.leader.api, { tasksPerAgent: STATUSES_PER_FRAME_MAX });
  const statuses = await measureEventCount(cluster, WARM_UP_EVENTS, STATUS_UPDATES, (tally) =>
    statusBatchLoop(fixture, tally),
  );
  const launches = await measureEventCount(cluster, WARM_UP_EVENTS, count, await launchLoop(fixture));
  fixture.close();
  return { statuses, launches };
}

function toTable(own: readonly Run[], peer: readonly Run[]): Table {
  const rowsOf = (label: string, workload: keyof Run): Cell[][] => {
    const roundsOf = (runs: readonly Run[]) => runs.map((run) => run[workload]);
    const earlier = figuresOf(roundsOf(peer)).map(({ value, unit }) => reference(value, unit));
    return [
      [label, "Tepui", ...figuresOf(roundsOf(own))],
      [label, PEER, ...earlier],
    ];
  };
  const launchRate = (runs: readonly Run[]) => medianOf(runs, ({ launches }) => eventRate(launches));
  const ratio = rate(launchRate(own) / launchRate(peer), `× ${PEER}`);
  return {
    id: "events",
    columns: ["Event", "Masters", "Events/s", "Leader's CPU per event", "Follower's", "Client's"],
    rows: [...rowsOf("task launch", "launches"), ...rowsOf("status update", "statuses")],
    targets: [{ name: "launches through three masters", figure: ratio, bound: LAUNCH_RATIO_MIN }],
  };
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
