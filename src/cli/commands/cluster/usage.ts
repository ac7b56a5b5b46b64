// `tepui usage`: the CPU, memory and GPU hours of namespaces, users or jobs.
import { Command } from "commander";
import {
  type AccountingReport,
  csvLines,
  GROUPINGS,
  HOURS_TITLES,
  hoursFieldsOf,
  NAME_FIELDS,
  type ResourceHours,
} from "../../../contract/usage/accounting.ts";
import { expectOk, RejectedError, Retry } from "../../client/http.ts";
import { clusterTarget, hasLostLeadership, READ_TIMEOUT_MS, retryOnLeader } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { type Line, print, printJson } from "../../output/terminal.ts";

type UsageFlags = FlagsOf<typeof SETTINGS> & OperatorFlags & NamespaceFlags;

const SETTINGS = [
  {
    flags: "--since <time>",
    description:
      "start of the period: 12h, 7d or 1y ago, or a time in UTC such as 2026-12, 2026-12-21 or 2026-12-21T14:00",
    default: "7d",
    // TEPUI_SINCE limits the output of `tepui logs`.
    variable: "TEPUI_USAGE_SINCE",
  },
  { flags: "--until <time>", description: "end of the period, in the same form", default: "now" },
  {
    flags: "--by <grouping>",
    description: "what to sum by; job also lists services, containers and other workloads",
    choices: GROUPINGS,
    default: "namespace",
  },
  { flags: "--csv", description: "print the rows as CSV" },
] as const satisfies readonly Setting[];

export function usageCommand(): Command {
  const command = new Command("usage").description(
    "show the CPU, memory and GPU hours that were allocated in a period of the last year, and the standing in the queue",
  );
  withSettings(command, [...SETTINGS, ...operatorSettings]);
  return withNamespace(command, undefined, "show only this namespace").action(show);
}

async function show(flags: UsageFlags, command: Command): Promise<void> {
  if (flags.csv === true && flags.json === true) command.error("error: --csv and --json exclude each other");
  const report = await fetchReport(flags);
  if (flags.json === true) printJson(report);
  else print(flags.csv === true ? csvLines(report) : [...usageLines(report), ...standingLines(report)]);
}

function fetchReport(flags: UsageFlags): Promise<AccountingReport> {
  const { since, until, by, namespace = "" } = flags;
  const path = `/tepui/v1/accounting?${new URLSearchParams({ since, until, by, namespace })}`;
  return retryOnLeader(clusterTarget(flags), path, { timeoutMs: READ_TIMEOUT_MS }, (response) => {
    if (response === null || hasLostLeadership(response)) return new Retry("the leader is not responding");
    if (response.status === 404 || response.status === 501)
      throw new RejectedError("the cluster records usage once all masters are upgraded");
    return JSON.parse(expectOk(response)) as AccountingReport;
  });
}

export function usageLines({ by, from, to, recordedSince, rows, total }: AccountingReport): readonly Line[] {
  if (to <= recordedSince && rows.length === 0)
    return [`The cluster has no usage from before ${formatTime(recordedSince)} UTC.`];
  const start = `${formatTime(from)}${from === recordedSince ? " (the start of the records)" : ""}`;
  const period = `from ${start} to ${formatTime(to)} UTC`;
  if (rows.length === 0) return [`Nothing was allocated ${period}.`];
  const fields = NAME_FIELDS[by];
  const hours = hoursFieldsOf(rows);
  const hoursCells = (row: ResourceHours) => hours.map((field) => formatHours(row[field] ?? 0));
  const cells = [
    ...rows.map((row) => [...fields.map((field) => row[field] ?? "(unknown)"), ...hoursCells(row)]),
    [...fields.map((_, at) => (at === 0 ? "Total" : "")), ...hoursCells(total)],
  ];
  const headers = [
    ...fields.map((field) => field.toUpperCase()),
    ...hours.map((field) => HOURS_TITLES[field].toUpperCase()),
  ];
  return [`Allocated ${period}:`, ...table(headers, cells)];
}

function standingLines({ by, standings = [] }: AccountingReport): readonly Line[] {
  if (standings.length === 0) return [];
  const isByUser = by === "user";
  const cells = standings.map(({ position, namespace, user, weight, clusterHours }) => [
    `${position}`,
    namespace,
    isByUser ? (user ?? "(unknown)") : `${weight}`,
    formatHours(clusterHours),
  ]);
  return [
    "",
    `Standing in the queue, where the lowest recent usage ${isByUser ? "in a namespace" : "per weight"} goes first:`,
    ...table(["POSITION", "NAMESPACE", isByUser ? "USER" : "WEIGHT", "RECENT USAGE"], cells),
    ...(isByUser ? ["A user without recent usage is not listed, and goes before these."] : []),
    "Recent usage is in hours of the whole cluster, and halves every week.",
  ];
}

/** Keeps three digits of a small amount, so that a short task does not show as 0. */
function formatHours(hours: number): string {
  if (hours === 0) return "0";
  return hours.toFixed(Math.min(9, Math.max(2, 2 - Math.floor(Math.log10(hours)))));
}

function formatTime(iso: string): string {
  return iso.slice(0, 16).replace("T", " ");
}
