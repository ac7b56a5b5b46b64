// The debugger's `show` command: an overview of the cluster, or one of its tables.
import { FACTS, TABLES, type Value } from "../debugger/index.ts";
import { nearestOf } from "../kernel/nearest.ts";
import { timeText } from "./debug-looks.ts";
import { momentOf, type Reply, type Session } from "./debug-session.ts";
import { table } from "./table.ts";
import type { Line } from "./terminal.ts";

/** Applies to text output only. JSON output has all rows. */
const ROWS_SHOWN_MAX = 100;

interface Overview {
  readonly index: number;
  readonly time: number;
  readonly leader: { readonly id: string; readonly term: number } | null;
  readonly agents: Readonly<Record<string, number>>;
  readonly frameworks: number;
  readonly tasks: Readonly<Record<string, number>>;
  readonly total: Amounts;
  readonly used: Amounts;
  readonly offered: Amounts;
  readonly waiting: readonly { readonly name: string }[];
}

type Amounts = Readonly<Record<"cpus" | "mem" | "gpus", number>>;

export async function overviewReply(session: Session): Promise<Reply> {
  const { status, value } = await session.history.ask({ path: "overview", query: { at: momentOf(session) } });
  if (status !== 200) throw new Error(String(value));
  const { index, time, leader, agents, frameworks, tasks, total, used, offered, waiting } = value as Overview;
  const rows = [
    ["leader", leader === null ? "none" : `${leader.id}, term ${leader.term}`],
    ["agents", countsText(agents)],
    ["frameworks", `${frameworks}`],
    ["tasks", countsText(tasks)],
    ...(["cpus", "mem", "gpus"] as const)
      .filter((name) => total[name] > 0)
      .map((name) => [name, `${used[name]} used, ${offered[name]} offered, ${total[name]} total`]),
    ["waiting", waiting.map(({ name }) => name).join(", ") || "none"],
  ];
  const lines = rows.map(([name = "", text = ""]) => `  ${name.padEnd(10)} ${text}`);
  return { json: value, lines: [`After entry ${index}, ${timeText(time)}`, ...lines] };
}

function countsText(counts: Readonly<Record<string, number>>): string {
  const parts = Object.entries(counts).filter(([, count]) => count > 0);
  return (
    parts.map(([name, count]) => `${count} ${name.replace(/^TASK_/, "").toLowerCase()}`).join(", ") || "none"
  );
}

/** @param args the table name, followed by terms that each row must contain */
export async function tableReply({ history, at }: Session, words: readonly string[]): Promise<Reply> {
  const [name = "", ...wanted] = words;
  const found = Object.entries(TABLES).find(([plural, { one }]) => plural === name || one === name);
  if (found === undefined) {
    const near = nearestOf(name, Object.keys(TABLES));
    throw new Error(
      `unknown table "${name}"; ${near === null ? `valid tables: ${Object.keys(TABLES).join(", ")}` : `did you mean ${near}?`}`,
    );
  }
  const [, { columns, rows }] = found;
  const cells = await history.past.look(at, (state) =>
    [...rows(state)]
      .map((row) => columns.map((column) => row.cell(column)))
      .filter((all) => wanted.every((word) => all.some((cell) => has(cell, word)))),
  );
  const json = cells.map((row) => Object.fromEntries(columns.map((column, i) => [column, row[i]])));
  return { json, lines: cells.length === 0 ? ["None."] : shownTable(columns, cells) };
}

/** Omits columns that are empty in every row. */
function shownTable(columns: readonly string[], cells: readonly (readonly Value[])[]): readonly Line[] {
  const told = columns
    .map((_, i) => i)
    .filter((i) => cells.some((row) => Boolean(row[i]) && row[i] !== "no"));
  const heads = told.map((i) => (columns[i] ?? "").toUpperCase().replace("_", " "));
  const rows = cells.slice(0, ROWS_SHOWN_MAX).map((row) => told.map((i) => cellText(row[i] ?? null)));
  const more = cells.length - rows.length;
  return [...table(heads, rows), ...(more > 0 ? [`and ${more} more`] : [])];
}

function has(cell: Value, word: string): boolean {
  return String(cell ?? "")
    .toLowerCase()
    .includes(word.toLowerCase());
}

function cellText(value: Value): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  return value === null ? "" : String(value);
}

/** The identifiers that can start an expression. */
export const NAMES: readonly string[] = [
  ...Object.keys(TABLES),
  ...Object.keys(FACTS),
  ...Object.values(TABLES).map(({ one }) => one),
];
