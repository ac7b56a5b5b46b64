// Measures single workloads on one cluster, optionally with CPU profiles: a tool for tuning the command pipeline.
import { cost, rate, reference, type Table } from "../suite/table.ts";
import type { BenchCluster } from "./cluster.ts";
import { type ProfileSummary, readProfile, summarizeProfile } from "./profile.ts";
import { medianOf, quantile } from "./results.ts";
import { measureEventCount, measureRounds, type Round } from "./rounds.ts";
import { callLoop, createFixture, launchLoop, statusLoop } from "./workloads.ts";

export const WORKLOADS = ["statuses", "calls", "launches"] as const;

const IN_FLIGHT = [1, 64, 1000];
const WARM_UP_SECONDS = 1;
const WARM_UP_LAUNCHES = 30_000;
const MODULE_SHARE_MIN = 0.005;
const TOP_FUNCTIONS = 25;

interface CommandOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly launches: number;
  readonly profile: boolean;
}

interface WorkloadResult {
  readonly workload: string;
  readonly inFlight: number;
  readonly rounds: readonly Round[];
}

export async function measureCommands(
  cluster: BenchCluster,
  selected: ReadonlySet<string>,
  { rounds, seconds, launches, profile }: CommandOptions,
): Promise<Table> {
  const fixture = await createFixture(cluster.leader.api);
  const timing = { cluster, rounds, seconds, warmUpSeconds: WARM_UP_SECONDS };
  const results: WorkloadResult[] = [];
  for (const inFlight of selected.has("statuses") ? IN_FLIGHT : []) {
    const measured = await measureRounds(timing, (tally) => statusLoop(fixture, inFlight, tally));
    results.push({ workload: "agent status to UPDATE", inFlight, rounds: measured });
  }
  for (const inFlight of selected.has("calls") ? IN_FLIGHT : []) {
    const measured = await measureRounds(timing, (tally) => callLoop(fixture, inFlight, tally));
    results.push({ workload: "KILL to 202", inFlight, rounds: measured });
  }
  if (selected.has("launches")) {
    const round = await measureEventCount(cluster, WARM_UP_LAUNCHES, launches, await launchLoop(fixture));
    results.push({
      workload: "ACCEPT of 100 tasks to 202",
      inFlight: fixture.agents.length,
      rounds: [round],
    });
  }
  fixture.close();
  if (profile) await printProfiles(cluster, results);
  return toTable(results);
}

function toTable(results: readonly WorkloadResult[]): Table {
  const rows = results.map(({ workload, inFlight, rounds }) => {
    const latency = (part: number) => medianOf(rounds, ({ latencies }) => quantile(latencies, part));
    const micros = (part: keyof Round["cpu"]) => medianOf(rounds, ({ cpu, events }) => cpu[part] / events);
    return [
      workload,
      String(inFlight),
      rate(medianOf(rounds, ({ events, seconds }) => events / seconds)),
      cost(latency(0.5), "ms"),
      cost(latency(0.99), "ms"),
      cost(micros("leader"), "µs"),
      cost(micros("followers") / 2, "µs"),
      reference(micros("client"), "µs"),
    ];
  });
  const cpu = ["Leader's CPU per event", "Follower's", "Client's"];
  return { id: "commands", columns: ["Command", "In flight", "Events/s", "p50", "p99", ...cpu], rows };
}

async function printProfiles(cluster: BenchCluster, results: readonly WorkloadResult[]): Promise<void> {
  const pids = { leader: cluster.leader.pid() ?? 0, follower: cluster.followers[0]?.pid() ?? 0 };
  await cluster.stopProcesses();
  for (const [member, pid] of Object.entries(pids)) {
    const profile = await readProfile(cluster.profiles, pid);
    for (const { workload, inFlight, rounds } of results) {
      if (inFlight === 1) continue;
      console.log(`\n${member}, ${workload}, ${inFlight} in flight`);
      console.log(formatProfile(summarizeProfile(profile, rounds)));
    }
  }
}

function formatProfile({ modules, functions, busy }: ProfileSummary): string {
  const line = ([name, part]: readonly [string, number]): string =>
    `${(part * 100).toFixed(1).padStart(6)} %  ${name}`;
  return [
    `busy ${(busy * 100).toFixed(0)} % of the time; of that:`,
    ...modules.filter(([, part]) => part >= MODULE_SHARE_MIN).map(line),
    "  busiest functions:",
    ...functions.slice(0, TOP_FUNCTIONS).map(line),
  ].join("\n");
}
