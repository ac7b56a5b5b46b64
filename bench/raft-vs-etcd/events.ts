// Measures events per second for commands that carry 100 events each: batched status updates, and ACCEPTs that launch
// 100 tasks. All three members and the client share this machine's cores.
import { STATUSES_PER_FRAME_MAX } from "../../src/contract/agent-protocol.ts";
import { startBenchCluster } from "../pipeline/cluster.ts";
import { capacity } from "../pipeline/results.ts";
import { measureRounds, type Round } from "../pipeline/rounds.ts";
import { createFixture, launchLoop, statusBatchLoop } from "../pipeline/workloads.ts";
import type { Cleanup } from "./cleanup.ts";
import { median } from "./level.ts";

export interface EventsResult {
  readonly workload: string;
  /** Median of the rounds. */
  readonly eventsPerSecond: number;
  /** Median CPU time per event, in microseconds, here and in the next two fields. */
  readonly leaderMicros: number;
  readonly followerMicros: number;
  readonly clientMicros: number;
  /** The events per second that two cores could sustain if they ran only the members. */
  readonly twoCores: number;
}

export async function measureEvents(
  timing: { readonly rounds: number; readonly seconds: number; readonly warmUpSeconds: number },
  cleanup: Cleanup,
): Promise<readonly EventsResult[]> {
  const cluster = await startBenchCluster(false);
  const remove = cleanup.add(cluster.remove);
  const fixture = await createFixture(cluster.leader.api, { tasksPerAgent: STATUSES_PER_FRAME_MAX });
  const statuses = await measureRounds({ cluster, ...timing }, (tally) => statusBatchLoop(fixture, tally));
  const launches = await measureRounds({ cluster, ...timing }, await launchLoop(fixture));
  fixture.close();
  await remove();
  return [summarize("batches of 100 status updates", statuses), summarize("ACCEPTs of 100 tasks", launches)];
}

function summarize(workload: string, rounds: readonly Round[]): EventsResult {
  const micros = (part: "leader" | "followers" | "client"): number =>
    median(rounds.map(({ cpu, events }) => cpu[part] / events));
  return {
    workload,
    eventsPerSecond: median(rounds.map(({ events, seconds }) => events / seconds)),
    leaderMicros: micros("leader"),
    followerMicros: micros("followers") / 2,
    clientMicros: micros("client"),
    twoCores: capacity({ workload: "", inFlight: 0, rounds }),
  };
}
