// Runs one benchmark as a child process and collects its tables.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { RESULTS_VARIABLE } from "./benchmark.ts";
import type { Benchmark } from "./catalog.ts";
import type { Table } from "./table.ts";

/** The time for a benchmark to clean up after SIGTERM. */
const GRACE_MS = 60_000;

export interface RunOptions {
  /** The checkout whose npm script runs. */
  readonly directory: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export type Outcome =
  | { readonly kind: "measured"; readonly tables: readonly Table[] }
  | { readonly kind: "failed"; readonly reason: string };

export async function scriptOf({ name }: Benchmark, directory: string): Promise<string | undefined> {
  return JSON.parse(await readFile(join(directory, "package.json"), "utf8")).scripts[`bench:${name}`];
}

/**
 * The benchmark's output goes to stderr. Tables that it reported before a failure are discarded.
 * @throws the signal's reason, after the benchmark has exited
 */
export async function runBenchmark(benchmark: Benchmark, options: RunOptions): Promise<Outcome> {
  options.signal.throwIfAborted();
  if (benchmark.needsRoot && process.getuid?.() !== 0) return { kind: "failed", reason: "needs root" };
  const directory = await mkdtemp(join(tmpdir(), "tepui-bench-results-"));
  try {
    const file = join(directory, "tables");
    const reason = await runScript(benchmark, file, options);
    options.signal.throwIfAborted();
    if (reason !== null) return { kind: "failed", reason };
    return parseTables(await readFile(file, "utf8").catch(() => ""));
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Runs the script without npm, so that it receives signals directly. Returns the reason for a failure, or null. */
async function runScript(benchmark: Benchmark, file: string, options: RunOptions): Promise<string | null> {
  const script = await scriptOf(benchmark, options.directory);
  if (script === undefined) return "has no npm script";
  const PATH = `${dirname(process.execPath)}${delimiter}${process.env.PATH}`;
  const env = { ...process.env, ...options.env, PATH, [RESULTS_VARIABLE]: file };
  const child = spawn("sh", ["-c", `exec ${script}`], {
    cwd: options.directory,
    env,
    stdio: ["ignore", 2, 2],
  });
  const timeout = AbortSignal.timeout(options.timeoutMs);
  const stop = (): void => {
    child.kill("SIGTERM");
    setTimeout(() => child.kill("SIGKILL"), GRACE_MS).unref();
  };
  for (const each of [timeout, options.signal]) each.addEventListener("abort", stop);
  const [code, signal] = await once(child, "exit");
  for (const each of [timeout, options.signal]) each.removeEventListener("abort", stop);
  if (timeout.aborted) return "timed out";
  return code === 0 ? null : `exited with ${signal ?? `code ${code}`}`;
}

function parseTables(text: string): Outcome {
  if (text === "") return { kind: "failed", reason: "reported no table" };
  // JSON has no NaN and no Infinity.
  if (text.includes('"value":null'))
    return { kind: "failed", reason: "reported a figure that is not a number" };
  return {
    kind: "measured",
    tables: text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line)),
  };
}
