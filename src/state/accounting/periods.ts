// The calendar of the ledger. Hours are merged into days, and days into months. Periods age by their number and not by
// their date, so a clock that jumps ahead deletes nothing.
import { monthContaining } from "../../kernel/timestamps.ts";
import {
  ACCOUNTING_DAYS_KEPT,
  ACCOUNTING_HOURS_KEPT,
  ACCOUNTING_MONTHS_KEPT,
  DAY_MS,
  HOUR_MS,
} from "./limits.ts";
import {
  addAmounts,
  type Interval,
  type Ledger,
  type NamespaceRows,
  noAmounts,
  type Period,
  toRow,
} from "./model.ts";
import { mergeNamespaces } from "./rows.ts";

export function hourContaining(ms: number): Interval {
  const from = Math.floor(ms / HOUR_MS) * HOUR_MS;
  return { from, to: from + HOUR_MS };
}

export function dayContaining(ms: number): Interval {
  const from = Math.floor(ms / DAY_MS) * DAY_MS;
  return { from, to: from + DAY_MS };
}

export function lengthOf({ from, to }: Interval): number {
  return to - from;
}

/** Longer than the ledger reaches back. */
const HISTORY_MS = (31 * (ACCOUNTING_MONTHS_KEPT + 2) + ACCOUNTING_DAYS_KEPT) * DAY_MS;

/** The usage that results from holding the amounts during the interval. Its older parts get the longer periods at once. */
export function periodsOfHolding(held: readonly NamespaceRows[], { from, to }: Interval): readonly Period[] {
  const monthsEnd = monthContaining(to - (ACCOUNTING_DAYS_KEPT + 4) * DAY_MS).from;
  const daysEnd = dayContaining(to - ACCOUNTING_HOURS_KEPT * HOUR_MS).from;
  const periods: Period[] = [];
  for (let at = Math.max(from, to - HISTORY_MS); at < to && held.length > 0;) {
    const period = (at < monthsEnd ? monthContaining : at < daysEnd ? dayContaining : hourContaining)(at);
    const ms = Math.min(period.to, to) - at;
    const namespaces = held.map(({ namespace, rows }) => ({
      namespace,
      rows: rows.map((row) => toRow(row, addAmounts(noAmounts(), row, ms))),
    }));
    periods.push({ ...period, namespaces });
    at = period.to;
  }
  return periods;
}

/** Adds the periods to the ledger, and ages its older ones. */
export function addPeriods(
  ledger: Ledger,
  added: readonly Period[],
  namespaces: ReadonlyMap<string, unknown>,
): void {
  // An empty period around each added one makes `nest` apply the limits to its rows.
  const all = nest([...ledger.periods, ...added, ...added.map(emptyPeriod)], namespaces);
  const withDays = nest(
    [...all, ...containersOf(all, HOUR_MS, ACCOUNTING_HOURS_KEPT, dayContaining)],
    namespaces,
  );
  const months = containersOf(withDays, DAY_MS, ACCOUNTING_DAYS_KEPT, monthContaining);
  const periods = nest([...withDays, ...months], namespaces);
  const dropped = periods.filter((each) => lengthOf(each) > DAY_MS).at(-1 - ACCOUNTING_MONTHS_KEPT);
  ledger.periods = dropped === undefined ? periods : periods.filter(({ from }) => from >= dropped.to);
  if (dropped !== undefined) ledger.startedAt = Math.max(ledger.startedAt, dropped.to);
}

function emptyPeriod({ from, to }: Interval): Period {
  return { from, to, namespaces: [] };
}

/** The longer periods that take in those of this length, apart from the newest `kept`. */
function containersOf(
  periods: readonly Period[],
  lengthMs: number,
  kept: number,
  containing: (ms: number) => Interval,
): readonly Period[] {
  const candidates = periods.filter((each) => lengthOf(each) === lengthMs);
  const oldestKept = candidates.at(-kept);
  if (oldestKept === undefined) return [];
  return candidates
    .map(({ from }) => emptyPeriod(containing(from)))
    .filter(({ to }) => to <= oldestKept.from);
}

/** Sorts the periods, and merges each into the longest one that contains it. */
function nest(periods: readonly Period[], namespaces: ReadonlyMap<string, unknown>): readonly Period[] {
  const groups: [Period, ...Period[]][] = [];
  for (const period of periods.toSorted((a, b) => a.from - b.from || b.to - a.to)) {
    const group = groups.at(-1);
    if (group !== undefined && period.from < group[0].to) group.push(period);
    else groups.push([period]);
  }
  return groups.map((group) => {
    const [{ from, to }] = group;
    if (group.length === 1) return group[0];
    const parts = group.flatMap((each) => each.namespaces);
    return { from, to, namespaces: mergeNamespaces(parts, namespaces) };
  });
}
