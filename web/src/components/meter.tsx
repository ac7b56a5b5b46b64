// Horizontal bars for resource allocations.
import { formatMemory, formatNumber } from "../format.ts";

interface UsageBarProps {
  readonly label: string;
  readonly used: number;
  readonly offered?: number;
  readonly total: number;
  readonly isMemory?: boolean;
}

export function UsageBar({ label, used, offered = 0, total, isMemory = false }: UsageBarProps) {
  const format = isMemory ? formatMemory : formatNumber;
  const text = `${format(used)} of ${format(total)} allocated${offered > 0 ? `, ${format(offered)} offered` : ""}`;
  return (
    <div className="bar">
      <span className="bar-label">{label}</span>
      <Meter label={`${label}: ${text}`} parts={[used, offered]} total={total} />
      <span className="bar-value">{text}</span>
    </div>
  );
}

interface MeterProps {
  readonly label: string;
  /** The stacked amounts: allocated, then offered. */
  readonly parts: readonly number[];
  readonly total: number;
  /** Draws a line at this amount, such as a quota guarantee. */
  readonly mark?: number;
}

export function Meter({ label, parts, total, mark }: MeterProps) {
  const [used = 0, offered = 0] = parts;
  return (
    <svg className="meter" viewBox="0 0 100 4" preserveAspectRatio="none" role="img" aria-label={label}>
      <rect className="free" width="100" height="4" />
      <rect className="offered" width={toPercent(used + offered, total)} height="4" />
      <rect className="used" width={toPercent(used, total)} height="4" />
      {mark !== undefined && mark > 0 && (
        <rect className="mark" x={Math.min(99.4, toPercent(mark, total))} width="0.6" height="4" />
      )}
    </svg>
  );
}

function toPercent(amount: number, total: number): number {
  return total <= 0 ? 0 : Math.min(100, (100 * amount) / total);
}
