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
  const { log } = session.history;
  const entries = direction === 1 ? entriesAfter(log, session.at) : entriesUpTo(log, session.at - 1);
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
      ? `Reached the end of the log (entry ${history.log.last}).`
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
  const wall = await session.history.log.readState(index, (state) => state.wall);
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
  const { log } = session.history;
  const breakpoints: readonly NumberedBreakpoint[] =
    rest.trim() === "" ? [...session.breakpoints.values()] : [await parseBreakpoint(session, rest)];
  const hit =
    breakpoints.length === 0 ? null : await findBreakpointHit(log, session.at, direction, breakpoints);
  if (hit === null) {
    if (rest.trim() !== "")
      return { json: null, lines: [`No match. Current position: ${session.at}.`], isNotFound: true };
    session.at = direction === 1 ? log.last : log.first;
    return endOfLogReply(session, direction);
  }
  const breakpoint = breakpoints[hit.stop];
  const entry = await entryAt(session, hit.index);
  if (entry === null || breakpoint === undefined)
    throw new Error(`entry ${hit.index} is no longer in the log`);
  const note =
    hit.change === null
      ? []
      : [`${breakpoint.watched?.text}: ${hit.change.from ?? "none"} → ${hit.change.to ?? "none"}`];
  return await moveToEntry(session, entry, matchingEvents(entry, breakpoint), [
    ...note,
    ...(rest.trim() === "" ? [`breakpoint: ${breakpoint.text}`] : []),
  ]);
}

function matchingEvents({ content }: IndexedEntry, { events }: Breakpoint): ReadonlySet<number> {
  return new Set(
    content.events.flatMap((event, i) => (events !== null && matchesEvent(event, events) ? [i] : [])),
  );
}

export function addBreakpoint(session: DebugSession, breakpoint: NumberedBreakpoint): Reply {
  const number = maxOf(session.breakpoints.keys(), 0) + 1;
  session.breakpoints.set(number, breakpoint);
  return { json: { number, text: breakpoint.text }, lines: [`${number}  ${breakpoint.text}`] };
}

export function listBreakpoints({ breakpoints }: DebugSession): Reply {
  const all = [...breakpoints].map(([number, { text }]) => ({ number, text }));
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
