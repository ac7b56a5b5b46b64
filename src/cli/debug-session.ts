// The state of a debugger session, and the parsing of log positions and event filters.
import {
  describeEvent,
  type EventTest,
  type Expression,
  type PastEntry,
  readExpression,
  type Stop,
  type Table,
  tableOf,
} from "../debugger/index.ts";
import type { RecordedHistory } from "../host/recorded-history.ts";
import type { Event } from "../state/events.ts";
import { Names } from "./debug-names.ts";
import { momentOf as momentIn } from "./moments.ts";
import type { Line } from "./terminal.ts";

export interface Session {
  readonly source: string;
  readonly history: RecordedHistory;
  readonly names: Names;
  /** The current position. Commands see the state after this entry. */
  at: number;
  /** Breakpoints and watchpoints, keyed by number. */
  readonly stops: Map<number, NamedStop>;
  /** The entries marked in a manual bisection. */
  judged: { readonly good: number | null; readonly bad: number | null };
}

export interface NamedStop extends Stop {
  /** The breakpoint as the user typed it. */
  readonly text: string;
}

export interface Reply {
  readonly json: unknown;
  readonly lines: readonly Line[];
  /** The search found nothing. */
  readonly isNothing?: true;
}

/** Set when the user presses Ctrl-C. */
export interface Patience {
  isCanceled: boolean;
}

export async function beginSession(
  source: string,
  history: RecordedHistory,
  at: string | undefined,
): Promise<Session> {
  const session: Session = {
    source,
    history,
    names: new Names(),
    at: history.past.last,
    stops: new Map(),
    judged: { good: null, bad: null },
  };
  await learnNames(session);
  if (at !== undefined) session.at = await indexOf(session, at);
  return session;
}

/** Collects the names of the frameworks and agents at the current position. */
export async function learnNames({ history, names, at }: Session): Promise<void> {
  await history.past.look(at, (state) => names.learn(state));
}

export const MOMENTS =
  "an entry index, an offset (+10, -10), first, last, a time (14:05, 2026-12-21T14:05), or a duration before the end of the log (10m)";

/** Resolves a position to an entry index. @throws Error that lists the valid forms */
export async function indexOf({ history, at }: Session, text: string): Promise<number> {
  const { past } = history;
  const named: Readonly<Record<string, number>> = {
    first: past.first,
    last: past.last,
    end: past.last,
    here: at,
  };
  const name = Object.hasOwn(named, text) ? named[text] : undefined;
  if (name !== undefined) return name;
  if (/^[+-]\d{1,12}$/.test(text)) return within(past, at + Number(text));
  const end = await past.look(past.last, ({ wall }) => wall);
  const moment = readMoment(text, end);
  if (moment.kind === "time") return await history.indexAt(moment.ms);
  if (moment.index < past.first || moment.index > past.last)
    throw new Error(`position out of range: the log has entries ${past.first} to ${past.last}`);
  return moment.index;
}

/** The current position for history queries, which do not accept a position before the first entry. */
export function momentOf({ history, at }: Session): string {
  return String(Math.max(at, history.past.first + 1));
}

function within({ first, last }: RecordedHistory["past"], index: number): number {
  return Math.min(Math.max(index, first), last);
}

function readMoment(text: string, end: number) {
  try {
    return momentIn(text, end);
  } catch {
    throw new Error(`invalid position "${text}": expected ${MOMENTS}`);
  }
}

/** @throws Error if the expression is invalid */
export function expressionOf({ history }: Session, text: string): Expression {
  const read = readExpression(text, history.past.namesTask);
  if (read.ok) return read.value;
  throw new Error(`${text.trim() === "" ? "" : `"${text.trim()}": `}${read.error}`);
}

/**
 * Parses a breakpoint: terms that an event must all match, and an optional condition. Examples: `TaskStatusUpdated`,
 * `task web failed`, `agent node1 if tasks.running < 3`, `if leader == "m2"`.
 */
export async function stopOf(session: Session, text: string): Promise<NamedStop> {
  const [, before = "", condition] = /^(.*?)(?:(?:^|\s+)if\s+(.*))?$/s.exec(text.trim()) ?? [];
  const events = await eventTestOf(session, before);
  return {
    text: text.trim(),
    events,
    condition: condition === undefined ? null : expressionOf(session, condition),
    watched: null,
  };
}

/** Null if the filter is empty. */
export async function eventTestOf(session: Session, text: string): Promise<EventTest | null> {
  const words = wordsOf(text).filter((word) => word !== "event");
  const about: ReadonlySet<string>[] = [];
  const rest: string[] = [];
  for (let i = 0; i < words.length; i++) {
    const word = words[i] ?? "";
    const name = words[i + 1];
    const table = tableOf(word);
    if (table === undefined || name === undefined) rest.push(word.toLowerCase());
    else {
      about.push(await idsOf(session, table, name));
      i++;
    }
  }
  const lineOf = (event: Event): string => {
    const line = describeEvent(event);
    return `${line}\n${session.names.in(line)}`;
  };
  return words.length === 0 ? null : { about, words: rest, lineOf };
}

/** Splits at whitespace, except inside quotes. */
export function wordsOf(text: string): readonly string[] {
  return [...text.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map(([, a, b, c]) => a ?? b ?? c ?? "");
}

/**
 * The IDs of the objects with this name at the current position or at the end of the log. The name itself also counts
 * as an ID.
 */
async function idsOf({ history, at }: Session, table: Table, name: string): Promise<ReadonlySet<string>> {
  const { past } = history;
  const ids = new Set<string>([name]);
  for (const index of new Set([at, past.last])) {
    await past.look(index, (state) => {
      for (const row of table.rows(state))
        if (row.isCalled(name, past.namesTask)) ids.add(String(row.cell("id") ?? row.cell("name")));
    });
  }
  return ids;
}

/** Null for Raft's internal entries. */
export async function entryAt({ history }: Session, index: number): Promise<PastEntry | null> {
  if (index <= history.past.first) return null;
  const part = await history.past.part(index);
  for (const entry of part.entries()) if (entry.index === index) return entry;
  return null;
}
