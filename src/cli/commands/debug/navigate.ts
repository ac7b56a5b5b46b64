// The debugger's navigation commands (step, goto, continue) and breakpoints.
import {
  type Breakpoint,
  entriesAfter,
  entriesUpTo,
  findBreakpointHit,
  type IndexedEntry,
  matchesEvent,
} from "../../../debugger/index.ts";
import { maxOf } from "../../../kernel/lists.ts";
import { entryReply, formatTime } from "./format-entry.ts";
import {
  collectNames,
  type DebugSession,
  entryAt,
  type NumberedBreakpoint,
  parseBreakpoint,
  type Reply,
} from "./session.ts";

export async function step(session: DebugSession, direction: 1 | -1, rest: string): Promise<Reply> {
  const count = rest.trim() === "" ? 1 : Number(rest);
  if (!Number.isSafeInteger(count) || count < 1)
    throw new Error("the number of entries must be a positive integer, such as 10");
  const { past } = session.history;
  const entries = direction === 1 ? entriesAfter(past, session.at) : entriesUpTo(past, session.at - 1);
  let found: IndexedEntry | null = null;
  let steps = 0;
  for await (const entry of entries) {
    found = entry;
    if (++steps === count) break;
  }
  return found === null ? endOfLogReply(session, direction) : await moveToEntry(session, found);
}

export async function moveToEntry(
  session: DebugSession,
  entry: IndexedEntry,
  marked?: ReadonlySet<number>,
  note?: readonly string[],
): Promise<Reply> {
  session.at = entry.index;
  await collectNames(session);
  return entryReply(session.names, entry, marked, note);
}

function endOfLogReply({ history, at }: DebugSession, direction: 1 | -1): Reply {
  const text =
    direction === 1
      ? `Reached the end of the log (entry ${history.past.last}).`
      : "Reached the start of the log.";
  return { json: null, lines: [`${text} Current position: ${at}.`], isNotFound: true };
}

export async function moveToIndex(
  session: DebugSession,
  index: number,
  note: readonly string[] = [],
): Promise<Reply> {
  const entry = await entryAt(session, index);
  if (entry !== null) return await moveToEntry(session, entry, undefined, note);
  session.at = index;
  const wall = await session.history.past.readState(index, (state) => state.wall);
  return {
    json: { index, time: formatTime(wall), events: [] },
    lines: [
      index === 0
        ? "Before the first entry"
        : `Entry ${index}, ${formatTime(wall)}: internal Raft entry, no events`,
      ...note,
    ],
  };
}

export async function runToBreakpoint(
  session: DebugSession,
  direction: 1 | -1,
  rest: string,
): Promise<Reply> {
  const { past } = session.history;
  const stops: readonly NumberedBreakpoint[] =
    rest.trim() === "" ? [...session.breakpoints.values()] : [await parseBreakpoint(session, rest)];
  const hit = stops.length === 0 ? null : await findBreakpointHit(past, session.at, direction, stops);
  if (hit === null) {
    if (rest.trim() !== "")
      return { json: null, lines: [`No match. Current position: ${session.at}.`], isNotFound: true };
    session.at = direction === 1 ? past.last : past.first;
    return endOfLogReply(session, direction);
  }
  const stop = stops[hit.stop];
  const entry = await entryAt(session, hit.index);
  if (entry === null || stop === undefined) throw new Error(`entry ${hit.index} is no longer in the log`);
  const note =
    hit.change === null
      ? []
      : [`${stop.watched?.text}: ${hit.change.from ?? "none"} → ${hit.change.to ?? "none"}`];
  return await moveToEntry(session, entry, matchingEvents(entry, stop), [
    ...note,
    ...(rest.trim() === "" ? [`breakpoint: ${stop.text}`] : []),
  ]);
}

function matchingEvents({ content }: IndexedEntry, { events }: Breakpoint): ReadonlySet<number> {
  return new Set(
    content.events.flatMap((event, i) => (events !== null && matchesEvent(event, events) ? [i] : [])),
  );
}

export function addBreakpoint(session: DebugSession, stop: NumberedBreakpoint): Reply {
  const number = maxOf(session.breakpoints.keys(), 0) + 1;
  session.breakpoints.set(number, stop);
  return { json: { number, text: stop.text }, lines: [`${number}  ${stop.text}`] };
}

export function listBreakpoints({ breakpoints: stops }: DebugSession): Reply {
  const all = [...stops].map(([number, { text }]) => ({ number, text }));
  const lines = all.map(({ number, text }) => `${number}  ${text}`);
  return {
    json: all,
    lines: lines.length === 0 ? ["No breakpoints. To set one, try: break task web failed"] : lines,
  };
}

export function deleteBreakpoint(session: DebugSession, number: string): Reply {
  if (number === "") session.breakpoints.clear();
  else if (!session.breakpoints.delete(Number(number)))
    throw new Error(`breakpoint ${number} does not exist`);
  return listBreakpoints(session);
}
