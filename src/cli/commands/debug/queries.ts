// The debugger's commands that query the current position or a range of the log.

import { bisect, entriesUpTo, matchesEvent } from "../../../debugger/index.ts";
import {
  type LastChange,
  lastChangeFields,
  lastChangeLines,
  type Regression,
  regressionLines,
  withLastChange,
} from "../../../host/format/timeline-lines.ts";
import { exportSlice } from "../../../host/log-tools/export-slice.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { shellWord } from "../../../kernel/text/shell-word.ts";
import { encodeSnapshot } from "../../../state/snapshot.ts";
import { type EventView, toEventViews } from "./format-entry.ts";
import { moveToEntry } from "./navigate.ts";
import {
  type DebugSession,
  entryAt,
  parseEventFilter,
  queryPosition,
  queryView,
  type Reply,
  requireExpression,
  resolvePosition,
  splitArguments,
} from "./session.ts";

/** The default number of events for `list`. */
const DEFAULT_EVENT_COUNT = 20;

export async function printValue(session: DebugSession, rest: string): Promise<Reply> {
  const expression = requireExpression(session, rest);
  const value = await session.history.log.readState(session.at, (state) => expression.evaluate(state));
  return { json: value, lines: [String(value ?? "none")] };
}

export async function explainWaiting(session: DebugSession, rest: string): Promise<Reply> {
  const [subject = "", needs] = splitArguments(rest);
  const query = { at: queryPosition(session), subject, ...(needs === undefined ? {} : { needs }) };
  const last = subject === "" ? undefined : ((await queryView(session, "last-change", query)) as LastChange);
  const reports = (await queryView(session, "why", query).catch((error: Error) => {
    throw withLastChange(error, last);
  })) as readonly { readonly text: readonly string[] }[];
  const { regression } = (await queryView(session, "regression", query)) as { regression: Regression | null };
  const lines = reports
    .filter(({ text }) => text.length > 0)
    .flatMap(({ text }, i) => [...(i === 0 ? [] : [""]), ...text]);
  return {
    json: reports.map((report) => ({
      ...report,
      ...lastChangeFields(last),
      ...(regression && { regressions: [regression] }),
    })),
    lines: [
      ...lines,
      ...(regression === null ? [] : regressionLines(regression)),
      ...lastChangeLines(
        last,
        reports.some((report) => "diagnoses" in report),
      ),
    ],
  };
}

export async function listEvents(session: DebugSession, rest: string): Promise<Reply> {
  const [, count, filter = ""] = /^\s*(\d{1,6})?(?:\s+|$)?(.*)$/s.exec(rest) ?? [];
  const limit = count === undefined ? DEFAULT_EVENT_COUNT : Number(count);
  const test = await parseEventFilter(session, filter);
  const found: EventView[] = [];
  for await (const entry of entriesUpTo(session.history.log, session.at)) {
    const matches = entry.content.events.map((event) => test === null || matchesEvent(event, test));
    if (matches.includes(true))
      pushAll(
        found,
        toEventViews(entry)
          .filter((_, i) => matches[i])
          .reverse(),
      );
    if (found.length >= limit) break;
  }
  const events = found.slice(0, limit).reverse();
  const lines = events.map(({ index, time, text }) => `${index} ${time} ${session.names.substitute(text)}`);
  return {
    json: events,
    lines:
      lines.length === 0
        ? ["No matching events up to this position. Use continue to search forward."]
        : lines,
    ...(lines.length === 0 ? { isNotFound: true } : {}),
  };
}

export async function bisectCondition(session: DebugSession, rest: string): Promise<Reply> {
  const { log } = session.history;
  const [, condition = "", from, to] = /^(.*?)(?:\s+from\s+(\S+))?(?:\s+to\s+(\S+))?\s*$/s.exec(rest) ?? [];
  const expression = requireExpression(session, condition);
  const [start, last] = [
    from === undefined ? log.first : await resolvePosition(session, from),
    to === undefined ? log.last : await resolvePosition(session, to),
  ];
  if (start >= last) throw new Error(`there are no entries between ${start} and ${last}`);
  const found = await bisect(log, expression, start, last);
  if (found === null) {
    const value = await log.readState(last, (state) => expression.evaluate(state));
    const text = `The condition is ${Boolean(value)} throughout entries ${start} to ${last}.`;
    const hint = value === null ? ["It has no value at the end, so check the names in it."] : [];
    return { json: null, lines: [text, ...hint], isNotFound: true };
  }
  const entry = await entryAt(session, found.index);
  if (entry === null) throw new Error(`entry ${found.index} is no longer in the log`);
  const note = `${expression.text}: ${found.isTrue ? "changed from false to true" : "changed from true to false"}`;
  const startup = found.isFirstStart
    ? ["This is the service's first start. The condition does not change after that start."]
    : [];
  const reply = await moveToEntry(session, entry, new Set([found.event]), [note, ...startup]);
  return { ...reply, json: { ...(reply.json as object), condition: expression.text, isTrue: found.isTrue } };
}

export async function exportEntries(session: DebugSession, rest: string): Promise<Reply> {
  const { log, dataDirectory } = session.history;
  const [file, ...positions] = splitArguments(rest);
  if (file === undefined) throw new Error("a file name is required, such as: export slice.tepui 800 812");
  const [from, to] = await Promise.all(positions.map((word) => resolvePosition(session, word)));
  const first = Math.max(log.first + 1, from ?? session.at);
  const last = Math.max(first, to ?? session.at);
  const state = first === 1 ? null : await log.readState(first - 1, encodeSnapshot);
  const { bytes } = await exportSlice(dataDirectory, file, { first, last, state });
  return {
    json: { file, first, last, bytes },
    lines: [
      `Exported entries ${first} to ${last} and the preceding state. Open them with: tepui debug ${shellWord(file)}`,
      "The file contains the full cluster state, which may be sensitive. Share it with care.",
    ],
  };
}
