// Compares Tepui with etcd on this machine: three members each, the same disk, fsync on, in alternating rounds. Then
// measures Tepui's failover. See docs/reference/performance.md.
// Usage: npm run bench:etcd -- [--only writes,failover] [--rounds N] [--seconds N] [--no-check-perf]
//        [--kills N] [--json]
import { availableParallelism, cpus, loadavg, tmpdir } from "node:os";
import { parseArgs } from "node:util";
import { ensurePrograms } from "../../test/support/programs.ts";
import { syncLatencies } from "../pipeline/cluster.ts";
import { quantile } from "../pipeline/results.ts";
import { type Attempts, createAttempts } from "./attempts.ts";
import { type Cleanup, createCleanup } from "./cleanup.ts";
import { measureFailover } from "./failover.ts";
import { formatResults, isMet, type Results, targetsOf } from "./report.ts";
import { measureWrites } from "./writes.ts";

const PARTS = ["writes", "failover"] as const;
const WARM_UP_SECONDS = 1;

const { values } = parseArgs({
  options: {
    only: { type: "string", default: PARTS.join(",") },
    rounds: { type: "string", default: "3" },
    seconds: { type: "string", default: "3" },
    "no-check-perf": { type: "boolean", default: false },
    kills: { type: "string", default: "50" },
    json: { type: "boolean", default: false },
  },
});

async function main(): Promise<void> {
  const cleanup = createCleanup();
  let ending = false;
  const end = async (code: number): Promise<void> => {
    if (ending) return;
    ending = true;
    await cleanup.run();
    process.exit(code);
  };
  const abort = (reason: unknown): void => {
    if (!ending) console.error(reason);
    void end(1);
  };
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, abort);
  const attempts = createAttempts(cleanup, progress);
  process.on("uncaughtException", (error) => {
    if (!attempts.handleError(error)) abort(error);
  });
  try {
    const results = await measure(cleanup, attempts);
    const targets = targetsOf(results).map((target) => ({ ...target, met: isMet(target) }));
    console.log(values.json ? JSON.stringify({ ...results, targets }, null, 2) : formatResults(results));
    await end(0);
  } catch (error) {
    abort(error);
  }
}

async function measure(cleanup: Cleanup, attempts: Attempts): Promise<Results> {
  const selected = values.only.split(",");
  const unknown = selected.find((each) => !PARTS.some((part) => part === each));
  if (unknown !== undefined)
    throw new Error(`unknown part '${unknown}'; expected one of: ${PARTS.join(", ")}`);
  const rounds = Number(values.rounds);
  const timing = { rounds, seconds: Number(values.seconds), warmUpSeconds: WARM_UP_SECONDS };
  const before = await machine();
  const part = async <Result>(name: string, run: () => Promise<Result>): Promise<Result | null> => {
    if (!selected.includes(name)) return null;
    progress(`${name} (load average ${loads()})`);
    return await run();
  };
  const writes = await part("writes", async () => {
    await ensurePrograms(["etcd", "etcdctl"]);
    const options = { ...timing, withCheckPerf: !values["no-check-perf"], progress };
    return await measureWrites(options, cleanup, attempts);
  });
  const failover = await part("failover", () =>
    attempts.run(() => measureFailover(Number(values.kills), cleanup)),
  );
  return { machine: `${before}; at the end ${loads()}`, writes, failover };
}

async function machine(): Promise<string> {
  const syncs = await syncLatencies(tmpdir());
  const [middle, p99] = [0.5, 0.99].map((part) => quantile(syncs, part).toFixed(2));
  return [
    `${availableParallelism()} cores (${cpus()[0]?.model.trim()}), Node ${process.version}`,
    `write and fdatasync of 4 KiB: median ${middle} ms, p99 ${p99} ms`,
    `load average at the start ${loads()}`,
  ].join("; ");
}

function loads(): string {
  return loadavg()
    .map((load) => load.toFixed(1))
    .join(" ");
}

function progress(text: string): void {
  process.stderr.write(`${text}\n`);
}

await main();
