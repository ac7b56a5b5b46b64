// Tests the catalog of benchmarks, and the path from a benchmark's process to the documentation.
import { execFileSync } from "node:child_process";
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { BENCHMARKS, type Benchmark, nodeArgsOf } from "../../../bench/suite/catalog.ts";
import { markersOf, PAGES, problemOf, renderBlocks, rewritePage } from "../../../bench/suite/pages.ts";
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
    const summaries = [...renderBlocks([], new Map()).keys()];
    expect(PAGES.map(read).flatMap(markersOf).sort()).toEqual(
      [...summaries, ...BENCHMARKS.flatMap(({ tables }) => tables)].sort(),
    );
  });
});

describe("rewriting a page", () => {
  const results = new Map([
    ["writes", { origin: ORIGIN, outcome: MEASURED }],
    [
      "dns",
      { origin: { ...ORIGIN, isDirty: true }, outcome: { kind: "failed", reason: "timed out" } as const },
    ],
  ]);
  const blocks = renderBlocks([benchmark("writes"), benchmark("dns")], results);

  test("replaces the tables, empties those of a failed benchmark and keeps the prose", () => {
    const table = "| System | Writes/s |\n| --- | ---: |\n| Tepui at $& 1 | 20,000 |";
    expect(rewritePage(`A\n${block("writes", "old\n\nold")}\nB\n${block("dns", "old")}\nC`, blocks)).toBe(
      `A\n${block("writes", table)}\nB\n${block("dns", "Not measured.")}\nC`,
    );
  });

  test("the summaries have the headlines and the failed benchmarks", () => {
    expect(blocks.get("headlines")).toContain("| Failover | 75 ms | etcd: 1,200 ms |");
    for (const id of ["chart", "headlines"]) expect(blocks.get(id)).toContain("no complete results: `dns`.");
  });

  test("names every commit, and marks uncommitted changes", () => {
    expect(blocks.get("machine")).toContain("`abc1234` and `abc1234` with uncommitted changes");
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
