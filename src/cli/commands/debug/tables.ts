// The debugger's `show` command: an overview of the cluster, or one of its tables.
import { CLUSTER_VARIABLES, type Value } from "../../../debugger/index.ts";
import type { View } from "../../../host/history-views.ts";
import { TABLES } from "../../../host/log-tools/debug-views.ts";
import { closestMatch } from "../../../kernel/suggest.ts";
import { table } from "../../output/table.ts";
import type { Line } from "../../output/terminal.ts";
import { formatTime } from "./format-entry.ts";
import { type DebugSession, queryPosition, queryView, type Reply } from "./session.ts";

/** Applies to text output only. JSON output has all rows. */
const ROWS_PRINTED_MAX = 100;

/** These columns matter most when they are zero. */
const COUNT_COLUMNS = ["running", "healthy"];

export async function showOverview(session: DebugSession): Promise<Reply> {
  const value = await queryView(session, "overview", { at: queryPosition(session) });
  const { index, time, leader, agents, frameworks, tasks, total, used, offered, waiting } =
    value as View<"overview">;
  const rows = [
    ["leader", leader === null ? "none" : `${leader.id}, term ${leader.term}`],
    ["agents", formatCounts(agents)],
    ["frameworks", `${frameworks}`],
    ["tasks", formatCounts(tasks)],
    ...(["cpus", "mem", "gpus"] as const)
      .filter((name) => total[name] > 0)
      .map((name) => [name, `${used[name]} used, ${offered[name]} offered, ${total[name]} total`]),
    ["waiting", waiting.map(({ name }) => name).join(", ") || "none"],
  ];
  const lines = rows.map(([name = "", text = ""]) => `  ${name.padEnd(10)} ${text}`);
  return { json: value, lines: [`After entry ${index}, ${formatTime(time)}`, ...lines] };
}

function formatCounts(counts: Readonly<Record<string, number>>): string {
  const parts = Object.entries(counts).filter(([, count]) => count > 0);
  return (
    parts.map(([name, count]) => `${count} ${name.replace(/^TASK_/, "").toLowerCase()}`).join(", ") || "none"
  );
}

/** @param args the table name, followed by terms that each row must contain */
export async function showTable({ history, at }: DebugSession, args: readonly string[]): Promise<Reply> {
  const [name = "", ...terms] = args;
  const found = Object.entries(TABLES).find(([plural, { singular }]) => plural === name || singular === name);
  if (found === undefined) {
    const near = closestMatch(name, Object.keys(TABLES));
    throw new Error(
      `unknown table "${name}"; ${near === null ? `valid tables: ${Object.keys(TABLES).join(", ")}` : `did you mean ${near}?`}`,
    );
  }
  const [, { columns, rows }] = found;
  const cells = await history.log.readState(at, (state) =>
    [...rows(state)]
      .map((row) => columns.map((column) => row.cell(column)))
      .filter((all) => terms.every((word) => all.some((cell) => cellContains(cell, word)))),
  );
  const json = cells.map((row) => Object.fromEntries(columns.map((column, i) => [column, row[i]])));
  return { json, lines: cells.length === 0 ? ["None."] : formatTable(columns, cells) };
}

/** Omits columns that are empty in every row. */
function formatTable(columns: readonly string[], cells: readonly (readonly Value[])[]): readonly Line[] {
  const nonEmpty = columns
    .map((_, i) => i)
    .filter(
      (i) =>
        COUNT_COLUMNS.includes(columns[i] ?? "") || cells.some((row) => Boolean(row[i]) && row[i] !== "no"),
    );
  const headers = nonEmpty.map((i) => (columns[i] ?? "").toUpperCase().replace("_", " "));
  const rows = cells.slice(0, ROWS_PRINTED_MAX).map((row) => nonEmpty.map((i) => formatCell(row[i] ?? null)));
  const more = cells.length - rows.length;
  return [...table(headers, rows), ...(more > 0 ? [`and ${more} more`] : [])];
}

function cellContains(cell: Value, word: string): boolean {
  return String(cell ?? "")
    .toLowerCase()
    .includes(word.toLowerCase());
}

function formatCell(value: Value): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  return value === null ? "" : String(value);
}

/** The identifiers that can start an expression. */
export const EXPRESSION_NAMES: readonly string[] = [
  ...Object.keys(TABLES),
  ...Object.keys(CLUSTER_VARIABLES),
  ...Object.values(TABLES).map(({ singular }) => singular),
];
