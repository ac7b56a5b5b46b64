// Tests the catalog of benchmarks, and the path from a benchmark's process to the documentation.
import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { storeTable } from "../../../bench/failover/tables.ts";
import { BENCHMARKS, type Benchmark, nodeArgsOf } from "../../../bench/suite/catalog.ts";
import { markersOf, PAGES, PUBLISHED, problemOf, writePages } from "../../../bench/suite/pages.ts";
import { currentOrigin, git, loadResults, type Origin, saveResult } from "../../../bench/suite/results.ts";
import { hasProgram, type Outcome, runBenchmark } from "../../../bench/suite/run.ts";
import { cost, rate, type Table } from "../../../bench/suite/table.ts";
import { CHECKOUT } from "../../support/old-version.ts";

const WRITES: Table = {
  id: "writes",
  columns: ["System", "Writes/s"],
  rows: [["Tepui at $& 1", rate(20_000.4)]],
  targets: [{ name: "latency", figure: cost(1.5, "× etcd"), bound: 1 }],
  headlines: [{ name: "Failover", figure: cost(75, "ms"), peer: { name: "etcd", value: 1_200 } }],
};
const MEASURED: Outcome = { kind: "measured", tables: [WRITES] };
const ORIGIN: Origin = {
  key: "k",
  commit: "abc1234",
  isDirty: false,
  date: "2026-01-02",
  machine: "2 cores",
};

function benchmark(name: string): Benchmark {
  return { name, about: "", seconds: 1, tables: [name] };
}

function block(id: string, text: string): string {
  return `<!-- bench:${id} -->\n${text}\n<!-- /bench -->`;
}

function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "tepui-test-bench-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

describe("the catalog", () => {
  const read = (path: string): string => readFileSync(join(CHECKOUT, path), "utf8");

  test("has the program of every benchmark, and every program", () => {
    expect(BENCHMARKS.filter((each) => !hasProgram(each, CHECKOUT))).toEqual([]);
    const programs = globSync("bench/*/main.ts", { cwd: CHECKOUT });
    expect(BENCHMARKS.flatMap(nodeArgsOf)).toEqual(expect.arrayContaining(programs));
  });

  test("starts a benchmark by name, with its own options", () => {
    const help = execFileSync(process.execPath, ["bench/main.ts", "contract", "--help"], { cwd: CHECKOUT });
    expect(String(help)).toContain("Usage: npm run bench -- contract [options]");
  });

  test("has a table for every marker, and a marker for every table", () => {
    const summaries = ["machine", "headlines"];
    expect(PAGES.map(read).flatMap(markersOf).sort()).toEqual(
      [...summaries, ...BENCHMARKS.flatMap(({ tables }) => tables)].sort(),
    );
  });
});

describe("rewriting the pages", () => {
  const results = new Map([["writes", { origin: ORIGIN, outcome: MEASURED }]]);
  const later = { ...ORIGIN, commit: "def5678", isDirty: true, date: "2026-03-04", machine: "8 cores" };
  const first = "Measured on 2026-01-02 at commit `abc1234`. Machine: 2 cores.";
  const second = "Measured on 2026-03-04 at commit `def5678` with uncommitted changes. Machine: 8 cores.";
  const table = "| System | Writes/s |\n| --- | ---: |\n| Tepui at $& 1 | 20,000 |";
  const times = { write: 0.9, watch: 1, "etcd-write": 0.6, "etcd-watch": Number.POSITIVE_INFINITY };
  const rounds = [
    { fault: "cut", placement: "apart", healthy: { write: 0.1, watch: 0.1, "etcd-watch": 0.1 }, times },
  ] as const;
  const failover = { ...storeTable({ rounds, limitSeconds: 20, peer: "etcd" }), id: "failover" };

  /** Publishes `results`, and then each outcome as a later run. */
  function publish(...runs: readonly (readonly [string, Outcome])[]) {
    const checkout = temporaryDirectory();
    for (const name of ["images", "reference"]) mkdirSync(join(checkout, "docs", name), { recursive: true });
    const blocks = ["machine", "writes", "failover", "headlines"].map((id) => block(id, "old\n\nold"));
    for (const page of PAGES) writeFileSync(join(checkout, page), blocks.join("\nProse\n"));
    writeFileSync(join(checkout, PUBLISHED), "[]");
    for (const each of [
      results,
      ...runs.map(([name, outcome]) => new Map([[name, { origin: later, outcome }]])),
    ])
      writePages(checkout, ["writes", "failover"].map(benchmark), each);
    const read = (path: string) => readFileSync(join(checkout, path), "utf8");
    return { page: read("README.md"), chart: read("docs/images/performance.svg") };
  }

  test("replaces the measured tables, and keeps the other tables and the prose", () => {
    const { page } = publish();
    expect(page).toContain(`${block("writes", table)}\nProse\n${block("failover", "old\n\nold")}`);
    expect(page).toContain(`| Failover | 75 ms | etcd: 1,200 ms |\n\n${first}`);
  });

  test("a later run of one benchmark leaves the others their figures and their dates", () => {
    const { page, chart } = publish(["failover", { kind: "measured", tables: [failover] }]);
    expect(page).toContain(table);
    expect(page).toContain(`- ${first}\n  Benchmarks: \`writes\`.\n- ${second}\n  Benchmarks: \`failover\`.`);
    expect(page).toContain("| Failover | 75 ms | etcd: 1,200 ms | 1 |");
    expect(page).toContain(`| 2 |\n\n1. ${first}\n2. ${second}`);
    for (const label of ["Failover", "latency"]) expect(chart).toContain(`>${label}<`);
  });

  test("a benchmark that runs again gets the new date", () => {
    const { page } = publish(["writes", MEASURED]);
    expect([page.includes(first), page.includes(second)]).toEqual([false, true]);
  });

  test.each<Outcome>([
    { kind: "failed", reason: "timed out" },
    { kind: "measured", tables: [failover] },
  ])("an incomplete result changes nothing: $kind", (outcome) => {
    expect(publish(["writes", outcome])).toEqual(publish());
  });

  test("the failover's headlines name the timer and a request that was still waiting, and are not in the chart", () => {
    const { page, chart } = publish(["failover", { kind: "measured", tables: [failover] }]);
    expect(page).toMatch(
      /write.*timeout\) \| 0.9 s .*: 0.6 s.*\n.*watch.*timeout\) \| 1 s .*still waiting.*: 20 s/,
    );
    expect(page).toContain("| etcd: watch | 1 | 0.1 s |  |  | over 20 s | over 20 s |");
    expect(chart).not.toContain("Leader");
  });

  test("a missing table is a failure", () => {
    const incomplete = { ...benchmark("writes"), tables: ["writes", "failover"] };
    expect(problemOf(incomplete, results)).toBe("did not report the table failover");
  });
});

test("saved results outlast a change to the manual, but not one to the product or the machine", () => {
  const checkout = temporaryDirectory();
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(checkout, path)), { recursive: true });
    writeFileSync(join(checkout, path), text);
  };
  write(".gitignore", ".bench");
  write("src/a.ts", "1");
  git(checkout, "init");
  git(checkout, "add", ".");
  git(
    checkout,
    "-c",
    "user.name=test",
    "-c",
    "user.email=test@example.com",
    "commit",
    "--no-gpg-sign",
    "-m",
    "1",
  );
  const first = currentOrigin(checkout, "one");
  saveResult(checkout, "a", { origin: first, outcome: MEASURED });
  write("docs/page.md", "new");
  expect(currentOrigin(checkout, "one")).toMatchObject({ key: first.key, isDirty: false });
  expect(currentOrigin(checkout, "another").key).not.toBe(first.key);
  saveResult(checkout, "b", { origin: first, outcome: MEASURED });
  expect([...loadResults(checkout).keys()].sort()).toEqual(["a", "b"]);

  write("src/a.ts", "2");
  const changed = currentOrigin(checkout, "one");
  expect(changed.isDirty).toBe(true);
  saveResult(checkout, "b", { origin: changed, outcome: MEASURED });
  expect([...loadResults(checkout).keys()]).toEqual(["b"]);
});

describe("running a benchmark", () => {
  const reporting = (table: Table) =>
    `require("node:fs").appendFileSync(process.env.TEPUI_BENCH_RESULTS, '${JSON.stringify(table)}\\n')`;
  const failed = (reason: string): Outcome => ({ kind: "failed", reason });

  function run(script: string, timeoutMs = 60_000): Promise<Outcome> {
    const directory = temporaryDirectory();
    writeFileSync(join(directory, "a.cjs"), script);
    const options = { directory, timeoutMs, signal: new AbortController().signal };
    return runBenchmark({ ...benchmark("a"), nodeArgs: ["a.cjs"] }, options);
  }

  test("collects its tables", async () => {
    expect(await run(reporting(WRITES))).toEqual(MEASURED);
  });

  test.each([
    ["exited with code 3", `${reporting(WRITES)}; process.exit(3)`],
    ["reported no table", "true"],
    ["reported a figure that is not a number", reporting({ ...WRITES, rows: [["a", rate(Number.NaN)]] })],
  ])("fails if it %s", async (reason, script) => {
    expect(await run(script)).toEqual(failed(reason));
  });

  test("accepts no table from a benchmark that has none by default", async () => {
    const options = {
      directory: temporaryDirectory(),
      timeoutMs: 60_000,
      signal: new AbortController().signal,
    };
    const outcome = await runBenchmark({ ...benchmark("a"), tables: [], nodeArgs: ["-e", "0"] }, options);
    expect(outcome).toEqual({ kind: "measured", tables: [] });
  });

  test("stops it after the timeout", async () => {
    expect(await run("setTimeout(() => 0, 600_000)", 1)).toEqual(failed("timed out"));
  });
});
