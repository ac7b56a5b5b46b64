// Rewrites the marked blocks of the manual and the README, and the chart, from saved results. Benchmarks without a
// new result keep their figures and their dates.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Benchmark } from "./catalog.ts";
import { renderChart } from "./chart.ts";
import type { Origin, Results } from "./results.ts";
import { formatCell, type Summary, type Table, toMarkdown } from "./table.ts";

export const PAGES = ["docs/reference/performance.md", "README.md"];
const CHART = "docs/images/performance.svg";
/** Committed with the pages, because the README's table and the chart combine benchmarks that ran at different times. */
export const PUBLISHED = "docs/images/performance.json";
const BLOCK = /<!-- bench:(\S+) -->\n.*?<!-- \/bench -->/gs;

interface Published extends Required<Summary> {
  readonly name: string;
  readonly origin: Omit<Origin, "key">;
}

export function markersOf(page: string): readonly string[] {
  return [...page.matchAll(BLOCK)].map(([, id = ""]) => id);
}

/** Why the results lack a table of the benchmark; null if they are complete. */
export function problemOf({ name, tables }: Benchmark, results: Results): string | null {
  const outcome = results.get(name)?.outcome;
  if (outcome === undefined) return "has not run on these sources and this machine";
  if (outcome.kind === "failed") return outcome.reason;
  const missing = tables.find((id) => !outcome.tables.some((table) => table.id === id));
  return missing === undefined ? null : `did not report the table ${missing}`;
}

/** Publishes the complete ones among the results. */
export function writePages(checkout: string, benchmarks: readonly Benchmark[], results: Results): void {
  const earlier: readonly Published[] = JSON.parse(readFileSync(join(checkout, PUBLISHED), "utf8"));
  const measured = benchmarks.flatMap((benchmark) => completeResult(benchmark, results) ?? []);
  const newestFirst = [...measured.map(({ summary }) => summary), ...earlier];
  const published = benchmarks.flatMap(({ name }) => newestFirst.find((each) => each.name === name) ?? []);
  const blocks = new Map([
    ...measured.flatMap(({ tables }) => tables).map((table) => [table.id, toMarkdown(table)] as const),
    ["machine", renderOrigins(published)],
    ["headlines", renderHeadlines(published.filter(({ headlines }) => headlines.length > 0))],
  ]);
  for (const path of PAGES.map((page) => join(checkout, page)))
    writeFileSync(path, rewritePage(readFileSync(path, "utf8"), blocks));
  writeFileSync(join(checkout, CHART), renderChart(published));
  writeFileSync(
    join(checkout, PUBLISHED),
    `[\n${published.map((each) => JSON.stringify(each)).join(",\n")}\n]\n`,
  );
}

function completeResult(
  benchmark: Benchmark,
  results: Results,
): { readonly tables: readonly Table[]; readonly summary: Published } | null {
  const result = results.get(benchmark.name);
  if (result?.outcome.kind !== "measured" || problemOf(benchmark, results) !== null) return null;
  const { tables } = result.outcome;
  if (tables.length === 0) return null;
  const { key: _key, ...origin } = result.origin;
  const headlines = tables.flatMap((table) => table.headlines ?? []);
  const targets = tables.flatMap((table) => table.targets ?? []);
  return { tables, summary: { name: benchmark.name, origin, headlines, targets } };
}

function rewritePage(page: string, blocks: ReadonlyMap<string, string>): string {
  return page.replace(BLOCK, (block, id: string) =>
    blocks.has(id) ? `<!-- bench:${id} -->\n${blocks.get(id)}\n<!-- /bench -->` : block,
  );
}

function describeOrigin({ origin: { date, commit, isDirty, machine } }: Published): string {
  return `Measured on ${date} at commit \`${commit}\`${isDirty ? " with uncommitted changes" : ""}. Machine: ${machine}.`;
}

function renderOrigins(published: readonly Published[]): string {
  return [...Map.groupBy(published, describeOrigin)]
    .map(
      ([origin, group]) => `- ${origin}\n  Benchmarks: ${group.map(({ name }) => `\`${name}\``).join(", ")}.`,
    )
    .join("\n");
}

/** If the rows come from several runs, each row has the number of its run. */
function renderHeadlines(published: readonly Published[]): string {
  const origins = [...new Set(published.map(describeOrigin))];
  const isMixed = origins.length > 1;
  const rows = published.flatMap((each) =>
    each.headlines.map(({ name, figure, peer, timer }) => [
      timer === undefined ? name : `${name} (${timer})`,
      figure,
      peer === undefined ? "" : `${peer.name}: ${formatCell({ ...figure, value: peer.value })}`,
      ...(isMixed ? [`${origins.indexOf(describeOrigin(each)) + 1}`] : []),
    ]),
  );
  const columns = ["Measurement", "Tepui", "Peer", ...(isMixed ? ["Run"] : [])];
  const notes = isMixed ? origins.map((origin, i) => `${i + 1}. ${origin}`) : origins;
  return `${toMarkdown({ columns, rows })}\n\n${notes.join("\n")}`;
}
