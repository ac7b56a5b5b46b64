// Compares this checkout with an earlier revision in one run: launches per second of tasks that print a line, and the
// memory of idle tasks. The two clusters alternate, so that both see the same machine load. Needs root.
// Usage: node scripts/node24.mjs bench/agent/against-release.ts [--revision R] [--rounds N] [--containers N]
//   [--processes N]
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { chooseRuntime } from "../../src/host/containers/prepare-runtime.ts";
import { startTestCluster } from "../../test/support/cluster.ts";
import { CHECKOUT, commandOf, unpackVersion } from "../../test/support/old-version.ts";
import { ticksOf, ticksPerSecond } from "./agent-process.ts";
import { Tasks } from "./tasks.ts";

const SETTLE_MS = 1_000;
const { values } = parseArgs({
  options: {
    revision: { type: "string", default: "dc2333f2" },
    rounds: { type: "string", default: "5" },
    containers: { type: "string", default: "20" },
    processes: { type: "string", default: "300" },
  },
});

type Kind = "containers" | "processes";
type Side = Awaited<ReturnType<typeof startSide>>;

async function startSide(name: string, sources: string, directory: string) {
  const runtime = await chooseRuntime("containerd", await mkdtemp(join(directory, "r")));
  const quiet = ["--log-level", "warn"];
  const cluster = await startTestCluster({
    ...{ masters: 1, cpus: 1_000, mem: 640_000, command: commandOf(sources) },
    masterFlags: quiet,
    agentFlags: [...quiet, ...runtime.agentFlags],
  });
  await cluster.ready();
  return { name, runtime, cluster, pid: cluster.agents[0]?.pid() ?? 0 };
}

async function withTasks<T>(
  { cluster, runtime }: Side,
  kind: Kind,
  work: (all: RunAll) => Promise<T>,
): Promise<T> {
  const tasks = new Tasks(cluster.apis, kind === "containers" ? (runtime.image ?? undefined) : undefined);
  await tasks.start();
  const result = await work((command, until) =>
    Promise.all(Array.from({ length: Number(values[kind]) }, () => tasks.run(command, until))),
  );
  await tasks.killAll();
  await tasks.stop();
  await sleep(SETTLE_MS);
  return result;
}

type RunAll = (...task: Parameters<Tasks["run"]>) => Promise<unknown>;

/** Returns launches per second, and the agent's CPU time per launch. */
function measureLaunches(side: Side, kind: Kind): Promise<{ readonly rate: number; readonly cpuMs: number }> {
  return withTasks(side, kind, async (runAll) => {
    const [ticks, startedAt, count] = [await ticksOf(side.pid), performance.now(), Number(values[kind])];
    await runAll("echo hello", "ended");
    const rate = (count * 1_000) / (performance.now() - startedAt);
    return { rate, cpuMs: (((await ticksOf(side.pid)) - ticks) * 1_000) / (await ticksPerSecond()) / count };
  });
}

/** Counts the agent, and the other processes that mention its directories: shims and output scripts. */
function measureIdle(side: Side, kind: Kind): Promise<string> {
  return withTasks(side, kind, async (runAll) => {
    await runAll("echo hello; exec sleep 1000", "TASK_RUNNING");
    await sleep(SETTLE_MS);
    let [count, kilobytes] = [0, 0];
    for (const pid of (await readdir("/proc")).map(Number).filter((each) => each > 0 && each !== side.pid)) {
      const command = await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "");
      if (!command.includes(`${side.cluster.dataDirectory}/a1/`)) continue;
      count += 1;
      kilobytes += await anonymousKilobytes(pid);
    }
    const agent = ((await anonymousKilobytes(side.pid)) / 1024).toFixed(0);
    return `${count} shells with ${(kilobytes / Number(values[kind])).toFixed(0)} kB per task, agent ${agent} MB`;
  });
}

async function anonymousKilobytes(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => "");
  return Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0);
}

function median(samples: readonly number[]): number {
  return samples.toSorted((a, b) => a - b)[Math.floor(samples.length / 2)] ?? Number.NaN;
}

async function compare(sides: readonly Side[], kind: Kind): Promise<void> {
  const results = sides.map((side) => ({ side, rates: [] as number[], cpu: [] as number[] }));
  // Round 0 warms up.
  for (let round = 0; round <= Number(values.rounds); round++) {
    for (const { side, rates, cpu } of round % 2 === 0 ? results : results.toReversed()) {
      const { rate, cpuMs } = await measureLaunches(side, kind);
      if (round === 0) continue;
      rates.push(rate);
      cpu.push(cpuMs);
    }
  }
  for (const { side, rates, cpu } of results) {
    const all = rates.map((rate) => rate.toFixed(1)).join(", ");
    console.log(
      `${kind}, ${side.name}: ${all} per second; agent CPU ${median(cpu).toFixed(1)} ms per launch`,
    );
    console.log(`${kind}, ${side.name}: ${values[kind]} idle: ${await measureIdle(side, kind)}`);
  }
  const [before = 0, after = 0] = results.map(({ rates }) => median(rates));
  console.log(`${kind}: ratio of median launch rates ${(after / before).toFixed(2)}`);
}

const directory = await mkdtemp(join(tmpdir(), "tepui-bench-"));
const sides: Side[] = [];
try {
  sides.push(
    await startSide(values.revision, await unpackVersion(values.revision, join(directory, "old")), directory),
  );
  sides.push(await startSide("this checkout", CHECKOUT, directory));
  for (const kind of ["processes", "containers"] as const) await compare(sides, kind);
  console.log(`load average ${loadavg()[0]?.toFixed(1)}`);
} finally {
  for (const { cluster, runtime } of sides) await cluster.destroy().then(() => runtime.close());
  await rm(directory, { recursive: true, force: true });
}
process.exit();
