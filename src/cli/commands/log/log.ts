// `tepui log`: inspects an event log.

import { Command } from "commander";
import { describeEvent, inspect, toWallClockEvent } from "../../../debugger/index.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { plainJson } from "../../../host/format/plain-json.ts";
import { readableEvent } from "../../../host/format/readable-statuses.ts";
import { locateRange } from "../../../host/log-source/locate.ts";
import { type LogSource, withLogSource } from "../../../host/log-source/open.ts";
import {
  type Damage,
  decodeLogEntry,
  describeDamage,
  effectiveEntries,
  logRecords,
  stateBefore,
} from "../../../host/log-tools/log-dir.ts";
import type { Entry } from "../../../state/codec.ts";
import type { Event } from "../../../state/events.ts";
import type { ClusterState } from "../../../state/model.ts";
import { type LogPosition, POSITION_FORMATS, parseLogPosition } from "../../flags/log-position.ts";
import { withSourceArgument } from "../../flags/log-source.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printNotice } from "../../output/terminal.ts";
import { acknowledgeGapCommand } from "./acknowledge-gap.ts";
import { exportCommand, importCommand } from "./export-import.ts";
import { verifyCommand } from "./verify.ts";

export function logCommand(): Command {
  const command = new Command("log").description(
    "inspect, verify, export and import the event log of a running or stopped master",
  );
  withSourceArgument(command.command("ls"))
    .description("list the log's snapshots and segments")
    .option("--json", "print the result as JSON")
    .action((path: string, flags) => withLogSource(path, (source) => list(source, flags)));
  withSourceArgument(command.command("cat"))
    .description("print the events, one per line")
    .option("--from <position>", `first entry: ${POSITION_FORMATS}`, parseLogPosition)
    .option("--to <position>", "last entry, in the same forms as --from", parseLogPosition)
    .option("--json", "print each event as JSON, with its index, term and time")
    .option("--patches", "also print each event's changes to the state as JSON patches")
    .action((path: string, flags) => withLogSource(path, (source) => cat(source, flags)));
  for (const each of [verifyCommand(), exportCommand(), importCommand(), acknowledgeGapCommand()])
    command.addCommand(each);
  return command;
}

interface ListedFile {
  /** For example `snapshot` or `archived segment`. */
  readonly kind: string;
  readonly file: string;
  /** Null for a snapshot, which holds the state as of `last`, and for an empty segment. */
  first: number | null;
  last: number | null;
  /** Null for a snapshot. */
  entries: number | null;
}

async function list({ dataDirectory }: LogSource, { json }: { readonly json?: boolean }): Promise<void> {
  const files: ListedFile[] = [];
  for await (const record of logRecords(dataDirectory)) {
    const { kind } = record;
    if (kind === "damage") reportCorruption(record);
    else if (kind === "snapshot") {
      const { file, point } = record;
      files.push({ kind: formatKind(record, kind), file, first: null, last: point.index, entries: null });
    } else if (kind === "segment")
      files.push({ kind: formatKind(record, kind), file: record.file, first: null, last: null, entries: 0 });
    else if (kind === "entry") countEntry(files.at(-1), record.entry.index);
  }
  if (json === true) printJson(files);
  else print(table(["KIND", "FILE", "ENTRIES", "COUNT"], files.map(fileRow)));
}

function countEntry(segment: ListedFile | undefined, index: number): void {
  if (segment === undefined) return;
  segment.first ??= index;
  segment.last = index;
  segment.entries = (segment.entries ?? 0) + 1;
}

function fileRow({ kind, file, first, last, entries }: ListedFile): readonly string[] {
  if (entries === null) return [kind, file, `…–${last}`, ""];
  return [kind, file, entries === 0 ? "" : `${first}–${last}`, String(entries)];
}

function formatKind({ isArchived }: { readonly isArchived: boolean }, kind: string): string {
  return isArchived ? `archived ${kind}` : kind;
}

interface CatFlags {
  readonly from?: LogPosition;
  readonly to?: LogPosition;
  readonly json?: boolean;
  readonly patches?: boolean;
}

async function rangeOf(source: LogSource, { from, to }: CatFlags): Promise<Record<"first" | "last", number>> {
  // The output then starts without a pass over the whole log.
  if (from === undefined && to === undefined) return { first: 1, last: Number.POSITIVE_INFINITY };
  const range = await locateRange(source, from, to, "entries");
  for (const notice of range.notices) printNotice(notice);
  return range;
}

async function cat(source: LogSource, flags: CatFlags): Promise<void> {
  const { dataDirectory } = source;
  const { first, last } = await rangeOf(source, flags);
  let inspector: Inspector | null = null;
  let printed = 0;
  for await (const record of effectiveEntries(dataDirectory)) {
    if (record.kind === "damage") {
      reportCorruption(record);
      inspector = null;
      continue;
    }
    const { index, term } = record.entry;
    if (index < first) continue;
    if (index > last) break;
    const content = decodeLogEntry(record.entry);
    if (content === null) continue;
    if (flags.patches === true) inspector ??= createInspector(await stateBefore(dataDirectory, index));
    const patches = inspector?.(content) ?? [];
    printed += content.events.length;
    content.events.forEach((event, i) => {
      const printed = { event: toWallClockEvent(event, content), patches: patches[i] };
      printEvent({ index, term, time: content.wall, ...printed }, flags.json === true);
    });
  }
  if (printed === 0) printNotice("no events in this range");
}

interface EventLine {
  readonly index: number;
  readonly term: number;
  readonly time: number;
  readonly event: Event;
  /** The event's changes to the state. Undefined without `--patches`. */
  readonly patches: readonly unknown[] | undefined;
}

function printEvent({ index, term, time, event, patches }: EventLine, json: boolean): void {
  if (json) {
    printJson({ index, term, time, ...event, patches }, { replacer: plainJson, indent: 0 });
    return;
  }
  print(`${index} ${term} ${new Date(time).toISOString()} ${describeEvent(readableEvent(event))}`);
  for (const patch of patches ?? []) print(`    ${JSON.stringify(patch, plainJson)}`);
}

/** Called with consecutive entries. Returns the patches of each of the entry's events. */
type Inspector = (entry: Entry) => (readonly unknown[])[];

function createInspector(start: ClusterState): Inspector {
  let state = start;
  return (entry) => {
    const changes = [...inspect(state, [entry])];
    state = changes.at(-1)?.state ?? state;
    return changes.map(({ patches }) => patches);
  };
}

function reportCorruption(damage: Damage): void {
  printNotice(describeDamage(damage));
  process.exitCode = EXIT.logDamaged;
}
