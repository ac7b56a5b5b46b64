// `tepui queue`: the waiting work in order, with the reason and the estimated start of each.
import { Command } from "commander";
import type { QueuePage, QueueRow } from "../../../host/format/pending-workloads.ts";
import { formatTimestamp } from "../../../kernel/timestamps.ts";
import { type HistoryClient, withHistory } from "../../client/history.ts";
import { electionTarget, queryLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { atSetting, logSetting, type SourceFlags } from "../../flags/log-source.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { type Line, print, printJson } from "../../output/terminal.ts";
import { watchSetting, withWatch } from "../../output/watch.ts";

type Query = Readonly<Record<string, string>>;

const ASSUMPTIONS = "if all tasks run until their time limits and no other work arrives";

interface QueueFlags extends OperatorFlags, NamespaceFlags, SourceFlags {
  readonly limit: number;
}

const SETTINGS: readonly Setting[] = [
  {
    flags: "--limit <n>",
    description: "show at most this many rows",
    default: 100,
    parse: wholeNumber(1, 1_000_000),
    variable: "TEPUI_QUEUE_LIMIT",
  },
  { ...logSetting, variable: "TEPUI_QUEUE_LOG" },
  { ...atSetting, variable: "TEPUI_QUEUE_AT" },
  watchSetting,
];

export function queueCommand(): Command {
  const command = new Command("queue")
    .description("list the waiting work in order, with the reason and the estimated start of each")
    .argument("[filter]", "list only work whose name, kind, owner, role or reason contains this text");
  withSettings(command, [...SETTINGS, ...operatorSettings]);
  return withNamespace(command, undefined, "show only this namespace").action(withWatch(show));
}

async function show(search: string | undefined, flags: QueueFlags): Promise<void> {
  const query = { ...(search && { search }), ...(flags.namespace && { namespace: flags.namespace }) };
  const page = await withHistory(flags, (history) => fetchRows(history, query, flags.limit));
  if (flags.json === true) printJson(page);
  else
    print([
      ...(page.total === 0 && search ? ["No matching work is waiting."] : queueLines(page)),
      ...restartLines(page),
    ]);
}

/** The masters limit the rows of one response. */
async function fetchRows(history: HistoryClient, query: Query, limit: number): Promise<QueuePage> {
  for (let rows: readonly QueueRow[] = []; ;) {
    const page = await history.get("queue", {
      ...query,
      offset: `${rows.length}`,
      limit: `${limit - rows.length}`,
    });
    const { now, length, total, restartHolds } = page;
    rows = rows.concat(page.rows);
    if (page.rows.length === 0 || rows.length >= Math.min(limit, total))
      return { now, length, total, rows, ...(restartHolds && { restartHolds }) };
  }
}

/** Undefined if the masters deny the request, so that commands can still print the rest. */
export function tryFetchQueue(masters: readonly string[], query: Query): Promise<QueuePage | undefined> {
  const path = `/tepui/v1/history/queue?${new URLSearchParams(query)}` as const;
  return queryLeader(path, electionTarget(masters)).catch(() => undefined);
}

export function queueLines({ now, total, rows }: QueuePage): readonly Line[] {
  if (total === 0) return ["No work is waiting."];
  // Submissions can share a name, so only the id identifies one.
  const hasRuns = rows.some(({ kind }) => kind === "job");
  const runCell = (text: string | null) => (hasRuns ? [text ?? "-"] : []);
  const cells = rows.map((row) => [
    `${row.position ?? "-"}`,
    row.name,
    row.kind,
    ...runCell(row.kind === "job" ? row.id : null),
    `${row.count ?? "-"}${row.isGang ? " (gang)" : ""}${row.isRevocable ? " (revocable)" : ""}`,
    formatResources(row.resources),
    row.owner ?? "-",
    `${row.priority ?? "-"}`,
    row.waitMs === null ? "-" : formatSpan(row.waitMs),
    row.reason === "on-hold" ? "on hold" : formatStart(row.expectedStart, now),
    row.message,
  ]);
  const headers = [
    "POSITION",
    "NAME",
    "KIND",
    ...runCell("RUN"),
    "TASKS",
    "EACH",
    "OWNER",
    "PRIORITY",
    "WAIT",
    "ESTIMATED START",
    "REASON",
  ];
  const more =
    total > rows.length ? [`and ${total - rows.length} more; raise --limit, or give a filter`] : [];
  const hasEstimates = rows.some(({ expectedStart }) => expectedStart !== null && !isDue(expectedStart, now));
  return [
    ...table(headers, cells),
    ...more,
    ...(hasEstimates ? [`The estimates apply ${ASSUMPTIONS}.`] : []),
  ];
}

function restartLines({ now, restartHolds = [] }: QueuePage): readonly Line[] {
  const cells = restartHolds.map(({ name, kind, resources, hosts, until }) => [
    name,
    kind,
    formatResources(resources),
    hosts.join(", ") || "-",
    formatStart(until, now),
  ]);
  return cells.length === 0
    ? []
    : ["", ...table(["HELD FOR THE RESTART OF", "KIND", "RESOURCES", "AGENT", "EXPIRES"], cells)];
}

/** For `tepui why` and `tepui job show`. They explain work that should already have started in their own way. */
export function expectedStartLines(page: QueuePage | undefined): readonly string[] {
  if (page === undefined) return [];
  const { now, length, rows } = page;
  return rows
    .filter(({ expectedStart }) => expectedStart !== null && !isDue(expectedStart, now))
    .map(({ expectedStart, position, kind, name, id }) => {
      const subject = kind === "job" ? `run ${id}` : name;
      const time = `${formatTimestamp(expectedStart ?? now).slice(0, 19)}Z`;
      return `estimated start: ${time} (${formatStart(expectedStart, now)}) ${ASSUMPTIONS}; ${subject} is number ${position} of ${length} in the queue`;
    });
}

function isDue(start: number, now: number): boolean {
  return start - now < 1_000;
}

function formatStart(start: number | null, now: number): string {
  if (start === null) return "unknown";
  return isDue(start, now) ? "now" : `in ${formatSpan(start - now)}`;
}

/** The two largest units, as in `2h05m`. */
function formatSpan(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3_600)];
  const padded = (value: number) => `${value}`.padStart(2, "0");
  if (minutes === 0) return `${seconds}s`;
  if (hours === 0) return `${minutes}m${padded(seconds % 60)}s`;
  return hours < 24
    ? `${hours}h${padded(minutes % 60)}m`
    : `${Math.floor(hours / 24)}d${padded(hours % 24)}h`;
}

function formatResources(resources: QueueRow["resources"]): string {
  const amounts = Object.entries(resources).map(([name, amount]) => `${name}:${amount}`);
  return amounts.join(";") || "-";
}
