// Rounds the period of a query to what the ledger has kept, and divides it into the steps of a chart.
import type { AccountingReport } from "../../contract/usage/accounting.ts";
import { maxOf, minOf } from "../../kernel/lists.ts";
import { monthContaining } from "../../kernel/timestamps.ts";
import {
  ACCOUNTING_DAYS_KEPT,
  ACCOUNTING_HOURS_KEPT,
  DAY_MS,
  HOUR_MS,
} from "../../state/accounting/limits.ts";
import type { Interval, Period } from "../../state/accounting/model.ts";
import { dayContaining, hourContaining, lengthOf } from "../../state/accounting/periods.ts";
import type { AccountingQuery } from "./query.ts";

export interface Coverage extends Interval {
  readonly periods: readonly Period[];
  readonly step: AccountingReport["step"];
  /** The start of each step. There is at least one. */
  readonly starts: readonly number[];
}

const STEPS = { hour: hourContaining, day: dayContaining, month: monthContaining };

/** @param recorded from the start of the ledger until now */
export function coverageOf(
  all: readonly Period[],
  { sinceMs, untilMs }: AccountingQuery,
  recorded: Interval,
): Coverage {
  const overlapping = all.filter(({ from, to }) => to > sinceMs && from < untilMs);
  const start = minOf(
    overlapping.map((each) => each.from),
    hourContaining(sinceMs).from,
  );
  const end = maxOf(
    overlapping.map((each) => each.to),
    Math.ceil(untilMs / HOUR_MS) * HOUR_MS,
  );
  const periods = all.filter(({ from, to }) => from >= start && to <= end);
  const to = Math.min(end, recorded.to);
  // After the clock was set back, the ledger can have periods from before its start.
  const hasEarlier = periods.some((each) => each.to <= recorded.from);
  const first = hasEarlier ? minOf(periods.map((each) => each.from)) : recorded.from;
  const from = Math.min(Math.max(start, first), to);
  const step = stepOf(to - from, maxOf(periods.map(lengthOf), 0));
  const starts = [STEPS[step](from).from];
  for (let at = STEPS[step](from).to; at < to; at = STEPS[step](at).to) starts.push(at);
  return { from, to, periods, step, starts };
}

function stepOf(lengthMs: number, longestPeriodMs: number): Coverage["step"] {
  if (longestPeriodMs > DAY_MS || lengthMs > 2 * ACCOUNTING_DAYS_KEPT * DAY_MS) return "month";
  return longestPeriodMs > HOUR_MS || lengthMs > ACCOUNTING_HOURS_KEPT * HOUR_MS ? "day" : "hour";
}
