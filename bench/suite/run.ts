// Runs one benchmark as a child process and collects its tables.

import { type ChildProcess, type StdioOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { NAME_VARIABLE, RESULTS_VARIABLE } from "./benchmark.ts";
import { type Benchmark, nodeArgsOf } from "./catalog.ts";
import type { Table } from "./table.ts";

/** The time for a benchmark to clean up after SIGTERM. */
const GRACE_MS = 60_000;

export interface RunOptions {
  /** The checkout whose benchmark runs. */
  readonly directory: string;
  readonly env?: Readonly<Record<string, string>>;
  /** The benchmark's own options. */
  readonly args?: readonly string[];
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

export type Outcome =
  | { readonly kind: "measured"; readonly tables: readonly Table[] }
  | { readonly kind: "failed"; readonly reason: string };

export function hasProgram(benchmark: Benchmark, directory: string): boolean {
  return existsSync(join(directory, nodeArgsOf(benchmark).at(-1) ?? ""));
}

/** Runs the benchmark with its own options, on this terminal, and saves nothing. Returns its exit code. */
export async function runAlone(
  benchmark: Benchmark,
  args: readonly string[],
  directory: string,
): Promise<number> {
  const child = start(benchmark, args, { directory }, "inherit");
  // The terminal sends Ctrl-C to the benchmark too.
  process.on("SIGINT", () => undefined).on("SIGTERM", () => child.kill("SIGTERM"));
  const [code] = await once(child, "exit");
  return code ?? 1;
}

function start(
  benchmark: Benchmark,
  args: readonly string[],
  { directory, env }: Pick<RunOptions, "directory" | "env">,
  stdio: StdioOptions,
): ChildProcess {
  const PATH = `${dirname(process.execPath)}${delimiter}${process.env.PATH}`;
  return spawn(
    process.execPath,
    ["--disable-warning=ExperimentalWarning", ...nodeArgsOf(benchmark), ...args],
    {
      cwd: directory,
      env: { ...process.env, ...env, PATH, [NAME_VARIABLE]: benchmark.name },
      stdio,
    },
  );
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
    const reason = await runProgram(benchmark, file, options);
    options.signal.throwIfAborted();
    if (reason !== null) return { kind: "failed", reason };
    const text = await readFile(file, "utf8").catch(() => "");
    const expectsNone = text === "" && benchmark.tables.length === 0;
    return expectsNone ? { kind: "measured", tables: [] } : parseTables(text);
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Returns the reason for a failure, or null. */
async function runProgram(benchmark: Benchmark, file: string, options: RunOptions): Promise<string | null> {
  const env = { ...options.env, [RESULTS_VARIABLE]: file };
  const child = start(benchmark, options.args ?? [], { ...options, env }, ["ignore", 2, 2]);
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
