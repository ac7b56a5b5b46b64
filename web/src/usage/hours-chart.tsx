// A bar chart of one resource's hours in each period, stacked by the report's largest rows.
import { useState } from "react";
import {
  type AccountingPeriod,
  type AccountingReport,
  type HOURS_FIELDS,
  HOURS_TITLES,
} from "../../../src/contract/usage/accounting.ts";

const SMALL = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 3 });
const LARGE = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });

export function formatHours(hours: number): string {
  return (hours < 100 ? SMALL : LARGE).format(hours);
}

const STEP_STYLES = {
  hour: { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", hourCycle: "h23" },
  day: { month: "short", day: "numeric" },
  month: { month: "short", year: "numeric" },
} as const;

/** A few periods do not become bars as wide as the chart. */
const SLOTS_MIN = 7;

interface HoursChartProps {
  readonly report: AccountingReport;
  readonly field: (typeof HOURS_FIELDS)[number];
}

export function HoursChart({ report: { periods, step, total }, field }: HoursChartProps) {
  const [hovered, setHovered] = useState<AccountingPeriod | null>(null);
  const title = HOURS_TITLES[field];
  const nameOf = ({ from }: AccountingPeriod) =>
    new Date(from).toLocaleString(undefined, { ...STEP_STYLES[step], timeZone: "UTC" });
  const peak = periods.reduce((max, each) => Math.max(max, each[field]), 0);
  const slots = Math.max(SLOTS_MIN, periods.length);
  const [first, last] = [periods[0], periods.at(-1)];
  return (
    <figure aria-label={title}>
      <figcaption>
        <strong>{title}</strong>
        <span>
          {formatHours((hovered ?? total)[field])} {hovered === null ? "in total" : `(${nameOf(hovered)})`}
        </span>
      </figcaption>
      <p className="hours-scale muted">
        {peak > 0 ? `Peak: ${formatHours(peak)} per ${step}` : "None allocated"}
      </p>
      <svg
        className="hours-bars"
        viewBox={`0 0 ${slots} 1`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${title} per ${step}: ${formatHours(peak)} at the peak`}
        onPointerLeave={() => setHovered(null)}
      >
        {periods.map((period, at) => (
          <g
            key={period.from}
            transform={`translate(${slots - periods.length + at})`}
            onPointerEnter={() => setHovered(period)}
          >
            <rect className="slot" width="1" height="1" />
            {peak > 0 && <Bar period={period} field={field} peak={peak} />}
          </g>
        ))}
      </svg>
      <p className="hours-axis muted">
        <span>{first !== undefined && periods.length >= SLOTS_MIN && nameOf(first)}</span>
        <span>{last !== undefined && nameOf(last)}</span>
      </p>
    </figure>
  );
}

/** Draws the total first, and then ever lower parts over it. */
function Bar({
  period,
  field,
  peak,
}: {
  readonly period: AccountingPeriod;
  readonly field: (typeof HOURS_FIELDS)[number];
  readonly peak: number;
}) {
  let sum = 0;
  const parts = period.largest.map((part, at) => {
    sum += part[field];
    return { className: `series-${at}`, height: sum / peak };
  });
  return [{ className: "series-rest", height: period[field] / peak }, ...parts.toReversed()].map(
    ({ className, height }) => (
      <rect key={className} className={className} x="0.1" width="0.8" y={1 - height} height={height} />
    ),
  );
}
