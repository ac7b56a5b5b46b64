// Benchmarks the command pipeline on three real local masters: network, decide, Raft with fdatasync on each member,
// evolve, and the resulting effect or response. Prints throughput, latency, and each member's CPU time per event. See
// docs/reference/performance.md.
// Usage: npm run bench:pipeline -- [--seconds N] [--rounds N] [--only statuses|calls|launches] [--profile]
import { availableParallelism, cpus, loadavg } from "node:os";
import { parseArgs } from "node:util";
import { type BenchCluster, syncLatencies } from "./cluster.ts";
import { type ProfileSummary, readProfile, summarizeProfile } from "./profile.ts";
import { runProgram } from "./program.ts";
import { capacity, quantile, table, type WorkloadResult } from "./results.ts";
import { measureRounds, type Running, type Tally } from "./rounds.ts";
import { callLoop, createFixture, type Fixture, launchLoop, statusLoop } from "./workloads.ts";

const TARGET_EVENTS_PER_SECOND = 50_000;
const IN_FLIGHT = [1, 64, 1000];
const WARM_UP_SECONDS = 1;
const MODULE_SHARE_MIN = 0.005;
const TOP_FUNCTIONS = 25;

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "1.5" },
    rounds: { type: "string", default: "3" },
    only: { type: "string" },
    profile: { type: "boolean", default: false },
  },
});

async function measureAndPrint(cluster: BenchCluster): Promise<void> {
  console.log(await machine(cluster));
  const pids = { leader: cluster.leader.pid() ?? 0, follower: cluster.followers[0]?.pid() ?? 0 };
  const fixture = await createFixture(cluster.leader.api);
  const results = await measureAll(cluster, fixture);
  fixture.close();
  console.log(table(results));
  for (const each of results.slice(-1)) console.log(comparison(each));
  console.log(`load average at the end: ${loads()}`);
  if (values.profile) await printProfiles(cluster, pids, results);
}

async function measureAll(cluster: BenchCluster, fixture: Fixture): Promise<readonly WorkloadResult[]> {
  const results: WorkloadResult[] = [];
  const measure = async (
    workload: string,
    inFlight: number,
    start: (tally: Tally) => Running,
  ): Promise<void> => {
    results.push({ workload, inFlight, rounds: await rounds(cluster, start) });
  };
  for (const inFlight of isSelected("statuses") ? IN_FLIGHT : []) {
    await measure("agent status to UPDATE", inFlight, (tally) => statusLoop(fixture, inFlight, tally));
  }
  for (const inFlight of isSelected("calls") ? IN_FLIGHT : []) {
    await measure("KILL to 202", inFlight, (tally) => callLoop(fixture, inFlight, tally));
  }
  if (isSelected("launches")) {
    const launching = await launchLoop(fixture);
    await measure("ACCEPT of 100 tasks to 202", fixture.agents.length, launching);
  }
  return results;
}

function rounds(cluster: BenchCluster, start: (tally: Tally) => Running) {
  const seconds = Number(values.seconds);
  return measureRounds(
    { cluster, rounds: Number(values.rounds), seconds, warmUpSeconds: WARM_UP_SECONDS },
    start,
  );
}

function isSelected(name: string): boolean {
  return values.only === undefined || values.only === name;
}

async function machine(cluster: BenchCluster): Promise<string> {
  const syncs = await syncLatencies(cluster.dataDirectory);
  return [
    `${availableParallelism()} cores (${cpus()[0]?.model.trim()}), Node ${process.version}, load average ${loads()}`,
    `4 KiB write and fdatasync: median ${quantile(syncs, 0.5).toFixed(2)} ms, p99 ${quantile(syncs, 0.99).toFixed(2)} ms`,
    `medians of ${values.rounds} rounds of ${values.seconds} s; CPU time in µs of each member and of this client`,
  ].join("\n");
}

function comparison(results: WorkloadResult): string {
  const part = capacity(results) / TARGET_EVENTS_PER_SECOND;
  return `${results.workload}: ${(part * 100).toFixed(0)} % of the target of ${TARGET_EVENTS_PER_SECOND} events/s on two cores`;
}

function loads(): string {
  return loadavg()
    .map((load) => load.toFixed(1))
    .join(" ");
}

async function printProfiles(
  cluster: BenchCluster,
  pids: { readonly leader: number; readonly follower: number },
  results: readonly WorkloadResult[],
): Promise<void> {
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

await runProgram({ profiled: values.profile, measure: measureAndPrint });
