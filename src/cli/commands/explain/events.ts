// `tepui events`: the web UI's timeline, from the running cluster or from a recorded log.
import { setTimeout as sleep } from "node:timers/promises";
import { Command } from "commander";
import { eventLine, fieldLines, type TimelineLine } from "../../../host/format/timeline-lines.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { type HistoryClient, withHistory } from "../../client/history.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { fetchTimeline } from "../../client/timeline.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type LogPosition, POSITION_FORMATS, parseLogPosition } from "../../flags/log-position.ts";
import { logSetting, type SourceFlags } from "../../flags/log-source.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { EVENTS_POLL_MS } from "../../limits.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";

type Query = Readonly<Record<string, string>>;

interface EventsFlags extends OperatorFlags, NamespaceFlags, Pick<SourceFlags, "log"> {
  readonly since?: LogPosition;
  readonly until?: LogPosition;
  readonly changes?: boolean;
  readonly problems?: boolean;
  readonly limit?: number;
  readonly follow?: boolean;
}

const LINES_DEFAULT = 100;

const SETTINGS: readonly Setting[] = [
  {
    flags: "--since <position>",
    description: `start of the period: ${POSITION_FORMATS}`,
    parse: parseLogPosition,
    variable: "TEPUI_EVENTS_SINCE",
  },
  {
    flags: "--until <position>",
    description: "end of the period, in the same form",
    parse: parseLogPosition,
    variable: "TEPUI_EVENTS_UNTIL",
  },
  {
    flags: "--changes",
    description: "list only changes to workloads, secrets and policies, and restores of volumes",
  },
  { flags: "--problems", description: "list only warnings and failures" },
  {
    flags: "--limit <n>",
    description: "list only the newest n events",
    defaultText: `${LINES_DEFAULT}, or all with --since`,
    parse: wholeNumber(1, 1_000_000),
    variable: "TEPUI_EVENTS_LIMIT",
  },
  { flags: "-f, --follow", description: "keep printing new events until Ctrl-C; with --json, one per line" },
  logSetting,
];

export function eventsCommand(): Command {
  const command = new Command("events")
    .description("list what happened and who changed what, oldest first")
    .argument(
      "[name]",
      "list only events that mention this service, job, container, volume, agent, task or user",
    );
  withSettings(command, [...SETTINGS, ...operatorSettings]);
  return withNamespace(command, undefined, "show only this namespace").action(
    (name: string | undefined, flags: EventsFlags) => {
      if (flags.follow === true && (flags.log ?? flags.until) !== undefined)
        command.error(
          "error: --follow shows new events of a running cluster, so it cannot be used with --log or --until",
        );
      if (flags.changes === true && flags.problems === true)
        command.error("error: use either --changes or --problems");
      return withHistory(flags, (history) => listEvents(history, filterOf(name, flags), flags));
    },
  );
}

function filterOf(search: string | undefined, { namespace, changes, problems }: EventsFlags): Query {
  return {
    ...(search && { search, words: "true" }),
    ...(namespace && { namespace }),
    ...(changes && { changes: "true" }),
    ...(problems && { problems: "true" }),
  };
}

async function listEvents(history: HistoryClient, filter: Query, flags: EventsFlags): Promise<void> {
  const { since, until, limit = since === undefined ? LINES_DEFAULT : Infinity } = flags;
  const query = { ...filter, ...(await history.period(since, until)) };
  const { lines, index, hasOlder } = await fetchTimeline(history.get, query, limit);
  if (hasOlder) printNotice("older events are not shown; use --since, or raise --limit");
  printEvents(lines, flags);
  if (flags.follow === true) await follow(history, filter, index, flags);
  else if (lines.length === 0 && flags.json !== true) print("No matching events.");
}

function printEvents(lines: readonly TimelineLine[], { json, follow }: EventsFlags): void {
  if (json !== true) print(lines.flatMap((line) => [eventLine(line), ...fieldLines(line)]));
  else if (follow !== true) printJson(lines);
  else for (const line of lines) printJson(line, { indent: 0 });
}

/** Log indexes are the same on all masters, so a failover neither repeats nor skips an event. */
async function follow(
  history: HistoryClient,
  filter: Query,
  start: number,
  flags: EventsFlags,
): Promise<never> {
  for (let printed = start, lastError = ""; ;) {
    await sleep(EVENTS_POLL_MS);
    try {
      const { lines, index } = await fetchTimeline(history.get, { ...filter, from: `${printed + 1}` });
      printEvents(lines, flags);
      [printed, lastError] = [Math.max(printed, index), ""];
    } catch (error) {
      if (error instanceof AccessDeniedError) throw error;
      if (errorMessage(error) !== lastError) printNotice(`${errorMessage(error)}; retrying`);
      lastError = errorMessage(error);
    }
  }
}
