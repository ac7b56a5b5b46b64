// Runs each measurement on both sides, alternating their order, and prints the results.
import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { PodStart, Rate, Workload } from "./client/workloads.ts";
import { cpuByProgram, type Endpoint, runClient, type Side } from "./side.ts";

const DAY_SECONDS = 86_400;
const WRITERS = [32, 1];
/** For the writes that follow the start of a node. */
const IDLE_SETTLE_MS = 10_000;
/** Programs with a smaller share of the CPU time are not listed. */
const CPU_SHARE_MIN = 0.02;

export interface Sides {
  readonly tepui: Side;
  readonly etcd: Side;
}

export type Sizes = Readonly<Record<"rounds" | "pods" | "seconds" | "burst" | "idle-seconds", number>>;

interface Contestant {
  readonly label: string;
  readonly side: Side;
  readonly endpoint: Endpoint;
}

export function reportCreate({ tepui, etcd }: Sides): void {
  heading("From creation until the first pod runs (target: at most 60 s)");
  for (const { name, firstPodSeconds } of [etcd, tepui])
    console.log(`  ${name}: ${firstPodSeconds.toFixed(1)} s`);
}

export async function measureIdle({ tepui, etcd }: Sides, { "idle-seconds": seconds }: Sizes): Promise<void> {
  await sleep(IDLE_SETTLE_MS);
  const lines = [etcd, tepui].map(async (side) => {
    const before = await side.logSize();
    await sleep(seconds * 1_000);
    const after = await side.logSize();
    const [entries, bytes] = [after.entries - before.entries, after.bytes - before.bytes];
    const daily = (count: number) => (count * DAY_SECONDS) / seconds;
    const day = `${daily(entries).toFixed(0)} entries and ${(daily(bytes) / 1e6).toFixed(1)} MB a day`;
    return `  ${side.name}: ${entries} entries and ${bytes} bytes, or ${day}`;
  });
  const text = (await Promise.all(lines)).join("\n");
  heading(`Log growth of an idle cluster in ${seconds} s, on one member`);
  console.log(text);
}

export async function measureStart({ tepui, etcd }: Sides, { rounds, pods }: Sizes): Promise<void> {
  const [plain = [], ours = []] = await alternate([etcd, tepui], rounds, ({ site, endpoint }) =>
    runClient<readonly PodStart[]>(site, endpoint, { kind: "start", pods }),
  );
  heading(`Start of one pod, ${rounds * pods} pods a side (target: Tepui adds at most 200 ms)`);
  for (const state of ["bound", "running"] as const) {
    const [a = [], b = []] = [plain, ours].map((starts) => starts.flat().map((start) => start[state]));
    const added = `adds ${(median(b) - median(a)).toFixed(0)} ms`;
    console.log(`  until ${state}: etcd ${summary(a)} ms, Tepui ${summary(b)} ms, ${added}`);
  }
}

export async function measureWrites({ tepui, etcd }: Sides, { rounds, seconds }: Sizes): Promise<void> {
  const contestants = [
    { label: "etcd", side: etcd, endpoint: etcd.direct },
    { label: "Tepui", side: tepui, endpoint: tepui.direct },
    { label: "Tepui, through the gateway", side: tepui, endpoint: tepui.endpoint },
  ];
  for (const writers of WRITERS) {
    const workload = { kind: "writes", writers, seconds } as const;
    const results = await alternate(contestants, rounds, (each) => profile(each, workload));
    heading(`API writes a second with ${writers} at a time (target: at least etcd's)`);
    reportRates(contestants, results);
  }
}

/** Pauses the kubelets for good, because starting containers would take most of the CPU time on both sides. */
export async function measureBurst({ tepui, etcd }: Sides, { rounds, burst }: Sizes): Promise<void> {
  const contestants = [etcd, tepui].map((side) => ({ label: side.name, side, endpoint: side.direct }));
  for (const machine of [...etcd.site.servers, ...tepui.site.servers])
    await machine.run("pidof kubelet | xargs -r kill -STOP");
  const results = await alternate(contestants, rounds, async (each) => {
    const result = await profile(each, { kind: "burst", pods: burst });
    await runClient(each.side.site, each.endpoint, { kind: "end-burst" });
    return result;
  });
  heading(`Pods bound a second in a burst of ${burst} (target: at least 0.8 of etcd's)`);
  reportRates(contestants, results);
}

/** Returns each subject's results. Every other round is in reverse order. */
async function alternate<Subject, Result>(
  subjects: readonly Subject[],
  rounds: number,
  run: (subject: Subject) => Promise<Result>,
): Promise<readonly (readonly Result[])[]> {
  const entries = subjects.map((subject) => ({ subject, results: [] as Result[] }));
  for (let round = 0; round < rounds; round++)
    for (const { subject, results } of round % 2 === 0 ? entries : entries.toReversed())
      results.push(await run(subject));
  return entries.map(({ results }) => results);
}

interface Profile extends Rate {
  /** By program. */
  readonly cpuMs: ReadonlyMap<string, number>;
}

async function profile({ side, endpoint }: Contestant, workload: Workload): Promise<Profile> {
  const before = await cpuByProgram(side.site);
  const rate = await runClient<Rate>(side.site, endpoint, workload);
  const after = [...(await cpuByProgram(side.site))];
  return {
    ...rate,
    cpuMs: new Map(after.map(([program, ms]) => [program, ms - (before.get(program) ?? 0)])),
  };
}

/** The first contestant is the baseline. */
function reportRates(contestants: readonly Contestant[], results: readonly (readonly Profile[])[]): void {
  const rates = results.map((profiles) => profiles.map(({ perSecond }) => perSecond));
  for (const [i, { label }] of contestants.entries()) {
    const ratio = median(rates[i] ?? []) / median(rates[0] ?? []);
    console.log(`  ${label}: ${summary(rates[i] ?? [])}, ratio ${ratio.toFixed(2)}`);
    console.log(`    CPU ms each: ${cpuPerOperation(results[i] ?? [])}`);
  }
}

function cpuPerOperation(profiles: readonly Profile[]): string {
  const operations = sum(profiles.map((each) => each.operations));
  const costs = [...new Set(profiles.flatMap(({ cpuMs }) => [...cpuMs.keys()]))].map((program) => ({
    program,
    ms: sum(profiles.map(({ cpuMs }) => cpuMs.get(program) ?? 0)) / operations,
  }));
  const total = sum(costs.map(({ ms }) => ms));
  const listed = costs.filter(({ ms }) => ms >= total * CPU_SHARE_MIN).toSorted((a, b) => b.ms - a.ms);
  return `${total.toFixed(2)} (${listed.map(({ program, ms }) => `${program} ${ms.toFixed(2)}`).join(", ")})`;
}

function heading(text: string): void {
  console.log(`${text}; load average ${loadavg()[0]?.toFixed(1)}`);
}

function summary(samples: readonly number[]): string {
  const sorted = samples.toSorted((a, b) => a - b);
  return `${median(samples).toFixed(0)} (${sorted[0]?.toFixed(0)} to ${sorted.at(-1)?.toFixed(0)})`;
}

function median(samples: readonly number[]): number {
  const sorted = samples.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? Number.NaN) + (sorted[Math.ceil(middle)] ?? Number.NaN)) / 2;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
