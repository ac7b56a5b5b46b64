// Rewrites the marked blocks of the manual and the README, and the chart, from saved results.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Benchmark } from "./catalog.ts";
import { renderChart } from "./chart.ts";
import type { Origin, Results } from "./results.ts";
import { formatCell, type Headline, type Table, toMarkdown } from "./table.ts";

export const PAGES = ["docs/reference/performance.md", "README.md"];
const CHART = "docs/images/performance.svg";
const CHART_LINK = "![Tepui's figures as ratios to its peers](../images/performance.svg)";
const BLOCK = /<!-- bench:(\S+) -->\n.*?<!-- \/bench -->/gs;

export function markersOf(page: string): readonly string[] {
  return [...page.matchAll(BLOCK)].map(([, id = ""]) => id);
}

/** Replaces every block, so that no figure of an earlier run remains. */
export function rewritePage(page: string, blocks: ReadonlyMap<string, string>): string {
  return page.replace(
    BLOCK,
    (_, id: string) => `<!-- bench:${id} -->\n${blocks.get(id) ?? "Not measured."}\n<!-- /bench -->`,
  );
}

/** The text of each block, by id. */
export function renderBlocks(
  benchmarks: readonly Benchmark[],
  results: Results,
): ReadonlyMap<string, string> {
  const tables = tablesOf(benchmarks, results);
  const missing = benchmarks
    .filter((each) => problemOf(each, results) !== null)
    .map(({ name }) => `\`${name}\``);
  const gaps =
    missing.length === 0 ? [] : [`These benchmarks have no complete results: ${missing.join(", ")}.`];
  const origin = describeOrigin([...results.values()].map((result) => result.origin));
  const headlines = headlinesTable(tables.flatMap((table) => table.headlines ?? []));
  return new Map([
    ...tables.map((table) => [table.id, toMarkdown(table)] as const),
    ["machine", origin],
    ["chart", [...gaps, CHART_LINK].join("\n\n")],
    ["headlines", [toMarkdown(headlines), origin, ...gaps].join("\n\n")],
  ]);
}

/** Why the results lack a table of the benchmark; null if they are complete. */
export function problemOf({ name, tables }: Benchmark, results: Results): string | null {
  const outcome = results.get(name)?.outcome;
  if (outcome === undefined) return "has not run on these sources and this machine";
  if (outcome.kind === "failed") return outcome.reason;
  const missing = tables.find((id) => !outcome.tables.some((table) => table.id === id));
  return missing === undefined ? null : `did not report the table ${missing}`;
}

export function writePages(checkout: string, benchmarks: readonly Benchmark[], results: Results): void {
  const blocks = renderBlocks(benchmarks, results);
  for (const path of PAGES.map((page) => join(checkout, page)))
    writeFileSync(path, rewritePage(readFileSync(path, "utf8"), blocks));
  writeFileSync(join(checkout, CHART), renderChart(tablesOf(benchmarks, results)));
  console.log(`Wrote ${[...PAGES, CHART].join(", ")}`);
}

function tablesOf(benchmarks: readonly Benchmark[], results: Results): readonly Table[] {
  return benchmarks.flatMap(({ name }) => {
    const outcome = results.get(name)?.outcome;
    return outcome?.kind === "measured" ? outcome.tables : [];
  });
}

function describeOrigin(origins: readonly Origin[]): string {
  const commits = new Set(
    origins.map(({ commit, isDirty }) => `\`${commit}\`${isDirty ? " with uncommitted changes" : ""}`),
  );
  const sameSources = commits.size > 1 ? ", which have the same product sources" : "";
  const { date, machine } = origins.toSorted((a, b) => a.date.localeCompare(b.date)).at(-1) ?? {};
  return `Measured on ${date} at commit ${[...commits].join(" and ")}${sameSources}.\nMachine: ${machine}.`;
}

function headlinesTable(headlines: readonly Headline[]): Pick<Table, "columns" | "rows"> {
  const rows = headlines.map(({ name, figure, peer }) => [
    name,
    figure,
    peer === undefined ? "" : `${peer.name}: ${formatCell({ ...figure, value: peer.value })}`,
  ]);
  return { columns: ["Measurement", "Tepui", "Peer"], rows };
}
