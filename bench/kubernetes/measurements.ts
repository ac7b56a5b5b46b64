// Runs each measurement on both sides, alternating their order.
import { setTimeout as sleep } from "node:timers/promises";
import { median } from "../suite/statistics.ts";
import { type Cell, cost, rate, reference, type Target } from "../suite/table.ts";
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

export type Sizes = Readonly<Record<"rounds" | "pods" | "seconds" | "burst" | "idleSeconds", number>>;

export interface Result {
  /** The measurement, etcd's figure and Tepui's. */
  readonly row: readonly Cell[];
  readonly target?: Target;
}

interface Contestant {
  readonly label: string;
  readonly side: Side;
  readonly endpoint: Endpoint;
}

export function measureCreate({ tepui, etcd }: Sides): readonly Result[] {
  const figure = cost(tepui.firstPodSeconds, "s");
  const row = ["from `create` until the first pod runs", reference(etcd.firstPodSeconds, "s"), figure];
  return [{ row, target: { name: "Kubernetes: from create until the first pod runs", figure, bound: 60 } }];
}

export async function measureIdle(
  { tepui, etcd }: Sides,
  { idleSeconds }: Sizes,
): Promise<readonly Result[]> {
  await sleep(IDLE_SETTLE_MS);
  const [plain = 0, ours = 0] = await Promise.all(
    [etcd, tepui].map(async (side) => {
      const before = await side.logBytes();
      await sleep(idleSeconds * 1_000);
      return (((await side.logBytes()) - before) * DAY_SECONDS) / idleSeconds / 1e6;
    }),
  );
  return [{ row: ["idle log growth per day", reference(plain, "MB"), cost(ours, "MB")] }];
}

export async function measureStart(
  { tepui, etcd }: Sides,
  { rounds, pods }: Sizes,
): Promise<readonly Result[]> {
  const [plain = [], ours = []] = await alternate([etcd, tepui], rounds, ({ site, endpoint }) =>
    runClient<readonly PodStart[]>(site, endpoint, { kind: "start", pods }),
  );
  return (["bound", "running"] as const).map((state) => {
    // The kubelet's period puts the times until Running a second apart, so their median would jump by that much.
    const typical = state === "bound" ? median : (times: readonly number[]) => sum(times) / times.length;
    const [a = 0, b = 0] = [plain, ours].map((starts) => typical(starts.flat().map((start) => start[state])));
    const name = `Kubernetes: time added until a pod is ${state}`;
    const target = { name, figure: cost(b - a, "ms"), bound: 200 };
    return { row: [`one pod, until ${state}`, reference(a, "ms"), cost(b, "ms")], target };
  });
}

export async function measureWrites(
  { tepui, etcd }: Sides,
  { rounds, seconds }: Sizes,
): Promise<readonly Result[]> {
  const contestants = [
    { label: "etcd", side: etcd, endpoint: etcd.direct },
    { label: "Tepui", side: tepui, endpoint: tepui.direct },
    { label: "Tepui, through the gateway", side: tepui, endpoint: tepui.endpoint },
  ];
  // Warms up the JIT compiler of Tepui's processes.
  for (const { site, direct } of [etcd, tepui])
    await runClient(site, direct, { kind: "writes", writers: Math.max(...WRITERS), seconds });
  const results: Result[] = [];
  for (const writers of WRITERS) {
    const workload = { kind: "writes", writers, seconds } as const;
    const profiles = await alternate(contestants, rounds, (each) => profile(each, workload));
    const [plain = 0, direct = 0, gateway = 0] = ratesOf(contestants, profiles);
    const title = `API writes/s, ${writers === 1 ? "one writer" : `${writers} writers`}`;
    results.push(compareRates(title, plain, direct, 1));
    results.push(compareRates(`${title}, through the gateway`, plain, gateway, 1));
  }
  return results;
}

/** Pauses the kubelets for good, because starting containers would take most of the CPU time on both sides. */
export async function measureBurst(
  { tepui, etcd }: Sides,
  { rounds, burst }: Sizes,
): Promise<readonly Result[]> {
  const contestants = [etcd, tepui].map((side) => ({ label: side.name, side, endpoint: side.direct }));
  for (const machine of [...etcd.site.servers, ...tepui.site.servers])
    await machine.run("pidof kubelet | xargs -r kill -STOP");
  const results = await alternate(contestants, rounds, async (each) => {
    const result = await profile(each, { kind: "burst", pods: burst });
    await runClient(each.side.site, each.endpoint, { kind: "end-burst" });
    return result;
  });
  const [plain = 0, ours = 0] = ratesOf(contestants, results);
  return [compareRates(`pods bound/s in a burst of ${burst}`, plain, ours, 0.8)];
}

function compareRates(title: string, plain: number, ours: number, bound: number): Result {
  const target = { name: `Kubernetes: ${title}`, figure: rate(ours / plain, "× etcd"), bound };
  return { row: [title, reference(plain), rate(ours)], target };
}

/** Returns each subject's results. Every other round is in reverse order. */
async function alternate<Subject, Value>(
  subjects: readonly Subject[],
  rounds: number,
  run: (subject: Subject) => Promise<Value>,
): Promise<readonly (readonly Value[])[]> {
  const entries = subjects.map((subject) => ({ subject, results: [] as Value[] }));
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
  const measured = await runClient<Rate>(side.site, endpoint, workload);
  const after = [...(await cpuByProgram(side.site))];
  return {
    ...measured,
    cpuMs: new Map(after.map(([program, ms]) => [program, ms - (before.get(program) ?? 0)])),
  };
}

/** Returns each contestant's median rate, and prints each program's CPU time per operation. */
function ratesOf(
  contestants: readonly Contestant[],
  results: readonly (readonly Profile[])[],
): readonly number[] {
  for (const [i, { label }] of contestants.entries())
    console.error(`${label}, CPU ms per operation: ${cpuPerOperation(results[i] ?? [])}`);
  return results.map((profiles) => median(profiles.map(({ perSecond }) => perSecond)));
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

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
