// The state of a debugger session, and the parsing of log positions and event filters.
import {
  type Breakpoint,
  describeEvent,
  type EventFilter,
  type Expression,
  findTableBySingular,
  type IndexedEntry,
  parseExpression,
  STATE_TABLES,
  type Table,
} from "../../../debugger/index.ts";
import { POSITION_FORMATS, parsePosition } from "../../../host/log-position/parse.ts";
import { resolvePosition as resolveInSpan } from "../../../host/log-position/resolve.ts";
import { nameMatcher, TABLES } from "../../../host/log-tools/debug-views.ts";
import type { OfflineHistory } from "../../../host/log-tools/offline-history.ts";
import type { Event } from "../../../state/events.ts";
import { type Line, printNotice } from "../../output/terminal.ts";
import { DisplayNames } from "./display-names.ts";

export interface DebugSession {
  readonly source: string;
  readonly history: OfflineHistory;
  readonly names: DisplayNames;
  /** The current position. Commands see the state after this entry. */
  at: number;
  /** Breakpoints and watchpoints, keyed by number. */
  readonly breakpoints: Map<number, NumberedBreakpoint>;
  /** The entries marked in a manual bisection. */
  bisection: { readonly good: number | null; readonly bad: number | null };
}

export interface NumberedBreakpoint extends Breakpoint {
  /** The breakpoint as the user typed it. */
  readonly text: string;
}

export interface Reply {
  readonly json: unknown;
  readonly lines: readonly Line[];
  /** The search found nothing. */
  readonly isNotFound?: true;
}

/** Set when the user presses Ctrl-C. */
export interface Cancellation {
  isCanceled: boolean;
}

export async function startDebugSession(
  source: string,
  history: OfflineHistory,
  at: string | undefined,
): Promise<DebugSession> {
  const session: DebugSession = {
    source,
    history,
    names: new DisplayNames(),
    at: history.log.last,
    breakpoints: new Map(),
    bisection: { good: null, bad: null },
  };
  await collectNames(session);
  if (at !== undefined) session.at = await resolvePosition(session, at);
  return session;
}

/** Collects the names of the frameworks and agents at the current position. */
export async function collectNames({ history, names, at }: DebugSession): Promise<void> {
  await history.log.readState(at, (state) => names.addFrom(state));
}

export const POSITION_HELP = `an offset (+10, -10), ${POSITION_FORMATS}`;

/** Resolves a position to an entry index. @throws Error that lists the valid forms */
export async function resolvePosition({ history, at }: DebugSession, text: string): Promise<number> {
  const { log, span } = history;
  if (text === "here") return at;
  if (/^[+-]\d{1,12}$/.test(text)) return clampToLog(log, at + Number(text));
  const position = parsePosition(text);
  if (!position.ok) throw new Error(`invalid position "${text}": expected ${POSITION_HELP}`);
  const { point, place, notice } = resolveInSpan(position.value, span);
  if (point.kind === "index" && place !== "inside") throw new Error(notice);
  if (notice !== "") printNotice(notice);
  return point.kind === "index" ? point.index : await history.indexAt(point.ms);
}

/** The current position for history queries, which do not accept a position before the first entry. */
export function queryPosition({ history, at }: DebugSession): string {
  return String(Math.max(at, history.log.first + 1));
}

function clampToLog({ first, last }: OfflineHistory["log"], index: number): number {
  return Math.min(Math.max(index, first), last);
}

/** @throws Error if the expression is invalid */
export function requireExpression({ history }: DebugSession, text: string): Expression {
  const read = parseExpression(text, TABLES, history.log.matchTaskName);
  if (read.ok) return read.value;
  throw new Error(`${text.trim() === "" ? "" : `"${text.trim()}": `}${read.error}`);
}

/**
 * Parses a breakpoint: terms that an event must all match, and an optional condition. Examples: `TaskStatusUpdated`,
 * `task web failed`, `agent node1 if tasks.running < 3`, `if leader == "m2"`.
 */
export async function parseBreakpoint(session: DebugSession, text: string): Promise<NumberedBreakpoint> {
  const [, before = "", condition] = /^(.*?)(?:(?:^|\s+)if\s+(.*))?$/s.exec(text.trim()) ?? [];
  const events = await parseEventFilter(session, before);
  return {
    text: text.trim(),
    events,
    condition: condition === undefined ? null : requireExpression(session, condition),
    watched: null,
  };
}

/** Null if the filter is empty. */
export async function parseEventFilter(session: DebugSession, text: string): Promise<EventFilter | null> {
  const terms = splitArguments(text).filter((word) => word !== "event");
  const idSets: ReadonlySet<string>[] = [];
  const rest: string[] = [];
  const workloads: string[] = [];
  for (let i = 0; i < terms.length; i++) {
    const word = terms[i] ?? "";
    const name = terms[i + 1];
    const table = findTableBySingular(TABLES, word);
    const ids = table === undefined || name === undefined ? [] : await resolveIds(session, table, name);
    if (name !== undefined && findTableBySingular(STATE_TABLES, word) !== undefined) {
      // The object may have existed only at other positions, so its name also counts as an ID.
      idSets.push(new Set([name, ...ids]));
      i++;
    } else if (name !== undefined && (ids.length > 0 || (table !== undefined && name.includes("/")))) {
      // A workload appears in store keys and task IDs, where the web UI's search finds it.
      workloads.push(name);
      i++;
    } else rest.push(word.toLowerCase());
  }
  const formatEvent = (event: Event): string => {
    const line = describeEvent(event);
    return `${line}\n${session.names.substitute(line)}`;
  };
  const matchers = workloads.flatMap((name) => nameMatcher(name) ?? []);
  return terms.length === 0 ? null : { about: idSets, substrings: rest, matchers, formatEvent };
}

/** Splits at whitespace, except inside quotes. */
export function splitArguments(text: string): readonly string[] {
  return [...text.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map(([, a, b, c]) => a ?? b ?? c ?? "");
}

/** The IDs of the objects with this name at the current position or at the end of the log. */
async function resolveIds(
  { history, at }: DebugSession,
  table: Table,
  name: string,
): Promise<readonly string[]> {
  const { log } = history;
  const ids = new Set<string>();
  for (const index of new Set([at, log.last])) {
    await log.readState(index, (state) => {
      for (const row of table.rows(state))
        if (row.hasName(name, log.matchTaskName)) ids.add(String(row.cell("id") ?? row.cell("name")));
    });
  }
  return [...ids];
}

/** Null for Raft's internal entries. */
export async function entryAt({ history }: DebugSession, index: number): Promise<IndexedEntry | null> {
  if (index <= history.log.first) return null;
  const segment = await history.log.segmentAt(index);
  for (const entry of segment.entries()) if (entry.index === index) return entry;
  return null;
}

/** Runs one of the web UI's views. @throws Error with the view's message */
export async function queryView(
  { history }: DebugSession,
  path: string,
  query: Readonly<Record<string, string>>,
): Promise<unknown> {
  const { status, value } = await history.query({ path, query });
  if (status !== 200) throw new Error(String(value));
  return value;
}
