// The debugger's navigation commands (step, goto, continue) and breakpoints.
import {
  entriesAfter,
  entriesUpTo,
  findStop,
  isMeant,
  type PastEntry,
  type Stop,
} from "../debugger/index.ts";
import { maxOf } from "../kernel/lists.ts";
import { entryReply, timeText } from "./debug-looks.ts";
import { entryAt, learnNames, type NamedStop, type Reply, type Session, stopOf } from "./debug-session.ts";

export async function step(session: Session, direction: 1 | -1, rest: string): Promise<Reply> {
  const count = rest.trim() === "" ? 1 : Number(rest);
  if (!Number.isSafeInteger(count) || count < 1)
    throw new Error("the number of entries must be a positive integer, such as 10");
  const { past } = session.history;
  const way = direction === 1 ? entriesAfter(past, session.at) : entriesUpTo(past, session.at - 1);
  let found: PastEntry | null = null;
  let gone = 0;
  for await (const entry of way) {
    found = entry;
    if (++gone === count) break;
  }
  return found === null ? end(session, direction) : await moved(session, found);
}

export async function moved(
  session: Session,
  entry: PastEntry,
  marked?: ReadonlySet<number>,
  note?: readonly string[],
): Promise<Reply> {
  session.at = entry.index;
  await learnNames(session);
  return entryReply(session.names, entry, marked, note);
}

function end({ history, at }: Session, direction: 1 | -1): Reply {
  const text =
    direction === 1
      ? `Reached the end of the log (entry ${history.past.last}).`
      : "Reached the start of the log.";
  return { json: null, lines: [`${text} Current position: ${at}.`], isNothing: true };
}

export async function arrive(session: Session, index: number, note: readonly string[] = []): Promise<Reply> {
  const entry = await entryAt(session, index);
  if (entry !== null) return await moved(session, entry, undefined, note);
  session.at = index;
  const wall = await session.history.past.look(index, (state) => state.wall);
  return {
    json: { index, time: timeText(wall), events: [] },
    lines: [
      index === 0
        ? "Before the first entry"
        : `Entry ${index}, ${timeText(wall)}: internal Raft entry, no events`,
      ...note,
    ],
  };
}

export async function go(session: Session, direction: 1 | -1, rest: string): Promise<Reply> {
  const { past } = session.history;
  const stops: readonly NamedStop[] =
    rest.trim() === "" ? [...session.stops.values()] : [await stopOf(session, rest)];
  const hit = stops.length === 0 ? null : await findStop(past, session.at, direction, stops);
  if (hit === null) {
    if (rest.trim() !== "")
      return { json: null, lines: [`No match. Current position: ${session.at}.`], isNothing: true };
    session.at = direction === 1 ? past.last : past.first;
    return end(session, direction);
  }
  const stop = stops[hit.stop];
  const entry = await entryAt(session, hit.index);
  if (entry === null || stop === undefined) throw new Error(`entry ${hit.index} is no longer in the log`);
  const note =
    hit.change === null
      ? []
      : [`${stop.watched?.text}: ${hit.change.from ?? "none"} → ${hit.change.to ?? "none"}`];
  return await moved(session, entry, meantIn(entry, stop), [
    ...note,
    ...(rest.trim() === "" ? [`breakpoint: ${stop.text}`] : []),
  ]);
}

function meantIn({ content }: PastEntry, { events }: Stop): ReadonlySet<number> {
  return new Set(
    content.events.flatMap((event, i) => (events !== null && isMeant(event, events) ? [i] : [])),
  );
}

export function keep(session: Session, stop: NamedStop): Reply {
  const number = maxOf(session.stops.keys(), 0) + 1;
  session.stops.set(number, stop);
  return { json: { number, text: stop.text }, lines: [`${number}  ${stop.text}`] };
}

export function stopsReply({ stops }: Session): Reply {
  const all = [...stops].map(([number, { text }]) => ({ number, text }));
  const lines = all.map(({ number, text }) => `${number}  ${text}`);
  return {
    json: all,
    lines: lines.length === 0 ? ["No breakpoints. To set one, try: break task web failed"] : lines,
  };
}

export function forget(session: Session, which: string): Reply {
  if (which === "") session.stops.clear();
  else if (!session.stops.delete(Number(which))) throw new Error(`breakpoint ${which} does not exist`);
  return stopsReply(session);
}
