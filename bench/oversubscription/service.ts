// Measures an HTTP service on a fully reserved agent, while revocable tasks are running and stopped in turn. The client
// is a regular task too, so that it competes with them as the service does.
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { assert } from "../../src/kernel/assert.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../test/support/cluster.ts";
import { tepui } from "../../test/support/tepui.ts";
import { median } from "../suite/statistics.ts";
import { cost, rate, reference, type Table } from "../suite/table.ts";
import type { Round } from "./task.ts";

const THROUGHPUT_PERCENT_TARGET = 95;
const ROUND_MS = 500;
const CORES = availableParallelism();
const HOGS = 2 * CORES;
const HOG_MB = 512;
const CLIENT_MB = 256;
const AGENT_MB = 2 * HOGS * HOG_MB;
const GROWTH_STEP_MB = 32;

interface Tasks {
  readonly service: number;
  readonly client: number;
  /** The other two are ports, and these are process ids. */
  readonly hogs: readonly number[];
}

export async function measureService(rounds: number): Promise<Table> {
  const agentFlags = ["--oversubscription", "50"];
  const cluster = await startTestCluster({
    masters: 1,
    cpus: CORES,
    mem: AGENT_MB,
    agentFlags,
    hasServices: true,
  });
  try {
    const tasks = await startTasks(cluster);
    await alternate(tasks, 16, 3);
    const results = [await alternate(tasks, 1, rounds), await alternate(tasks, 16, rounds)];
    await growService(cluster, tasks);
    return {
      id: "oversubscription",
      columns: [
        "Connections",
        "Requests/s alone",
        "Throughput kept",
        "p99 alone",
        "p99 with batch work",
        "CPUs of batch work",
      ],
      rows: results.map(({ row }) => row),
      targets: results.map(({ target }) => target),
    };
  } finally {
    await cluster.destroy();
  }
}

async function startTasks(cluster: TestCluster): Promise<Tasks> {
  const directory = join(cluster.dataDirectory, "tasks");
  mkdirSync(directory);
  async function cli(args: string, ...command: string[]): Promise<boolean> {
    const { code, stderr } = await tepui([...args.split(" "), ...command], {
      env: { TEPUI_MASTER: cluster.apis.join() },
    });
    if (code !== 0) throw new Error(stderr);
    return true;
  }
  async function start(role: string, args: string, count = 1): Promise<readonly string[]> {
    await cli(
      args,
      "--",
      `exec ${process.execPath} ${join(import.meta.dirname, "task.ts")} ${role} ${directory} ${0.75 * HOG_MB}`,
    );
    const files = () => readdirSync(directory).filter((name) => name.startsWith(role));
    await eventually(`the ${role} to start`, async () => files().length === count);
    return files();
  }
  await cluster.ready();
  await eventually("the services to start", () => cli("service ls"));
  const service = await start("service", `service run web --cpus ${CORES / 2} --mem ${AGENT_MB - CLIENT_MB}`);
  const client = await start("client", `service run client --cpus ${CORES / 2} --mem ${CLIENT_MB}`);
  const hogs = await start("hog", `job submit hog --revocable -n ${HOGS} --cpus 0.25 --mem ${HOG_MB}`, HOGS);
  const portIn = ([name = ""]: readonly string[]) => Number(readFileSync(join(directory, name), "utf8"));
  return {
    service: portIn(service),
    client: portIn(client),
    hogs: hogs.map((name) => Number(name.split("-")[1])),
  };
}

async function sendLoad({ client, service }: Tasks, connections: number, ms: number): Promise<Round> {
  return (await (await fetch(`http://127.0.0.1:${client}/${service}/${connections}/${ms}`)).json()) as Round;
}

/** Compares neighboring rounds, because a machine's speed drifts. */
async function alternate(tasks: Tasks, connections: number, rounds: number) {
  const withSignal = (signal: string) => {
    for (const pid of tasks.hogs) process.kill(pid, signal);
    return sendLoad(tasks, connections, ROUND_MS);
  };
  const pairs: { readonly alone: Round; readonly beside: Round }[] = [];
  const cpuMsBefore = cpuMsOf(tasks.hogs);
  while (pairs.length < rounds)
    pairs.push({ alone: await withSignal("SIGSTOP"), beside: await withSignal("SIGCONT") });
  const kept = rate(
    median(pairs.map(({ alone, beside }) => (100 * beside.perSecond) / alone.perSecond)),
    "%",
  );
  return {
    row: [
      `${connections}`,
      reference(median(pairs.map(({ alone }) => alone.perSecond))),
      kept,
      reference(median(pairs.map(({ alone }) => alone.p99Ms)), "ms"),
      cost(median(pairs.map(({ beside }) => beside.p99Ms)), "ms"),
      reference((cpuMsOf(tasks.hogs) - cpuMsBefore) / (rounds * ROUND_MS)),
    ],
    target: {
      name: `throughput kept, ${connections} at a time`,
      figure: kept,
      bound: THROUGHPUT_PERCENT_TARGET,
    },
  };
}

/** Adds the fields utime and stime, which count hundredths of a second. */
function cpuMsOf(pids: readonly number[]): number {
  const ticks = pids.flatMap((pid) => readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15));
  return 10 * ticks.reduce((sum, each) => sum + Number(each), 0);
}

/** The service takes most of its memory under load. If it were killed, a request would fail. */
async function growService(cluster: TestCluster, tasks: Tasks): Promise<void> {
  for (let grownMb = 0; grownMb < 0.8 * AGENT_MB; grownMb += GROWTH_STEP_MB)
    await Promise.all([
      sendLoad(tasks, 1, 100),
      fetch(`http://127.0.0.1:${tasks.service}/${GROWTH_STEP_MB}`),
    ]);
  await sendLoad(tasks, 1, 2_000);
  const { tasks: all } = (await getJson(`http://${cluster.apis[0]}/tasks`)) as { tasks: { state: string }[] };
  const ended = all.map(({ state }) => state).filter((state) => state !== "TASK_RUNNING");
  assert(
    ended.length > 0 && ended.every((state) => state === "TASK_GONE"),
    "expected evictions and no other end of a task",
    { ended },
  );
  console.error(
    `The service grew to 80% of the agent's memory and survived. ${ended.length} of ${HOGS} revocable tasks were evicted.`,
  );
}
