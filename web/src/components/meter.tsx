// Horizontal bars for resource allocations.
import { formatMemory, formatNumber } from "../format.ts";

interface UsageBarProps {
  readonly label: string;
  readonly used: number;
  readonly offered?: number;
  readonly held?: number | undefined;
  readonly total: number;
  readonly isMemory?: boolean;
}

/** Offered resources are still free, so only the text has them. */
export function UsageBar({ label, used, offered = 0, held = 0, total, isMemory = false }: UsageBarProps) {
  const format = isMemory ? formatMemory : formatNumber;
  const text = `${format(used)} of ${format(total)} allocated${heldText(held, format)}${offered > 0 ? `, ${format(offered)} offered` : ""}`;
  return (
    <div className="bar">
      <span className="bar-label">{label}</span>
      <Meter label={`${label}: ${text}`} parts={[used]} held={held} total={total} />
      <span className="bar-value">{text}</span>
    </div>
  );
}

export function heldText(held: number, format: (amount: number) => string): string {
  return held > 0 ? `, ${format(held)} held` : "";
}

interface MeterProps {
  readonly label: string;
  /** The stacked amounts: the main one, then a fainter one. */
  readonly parts: readonly number[];
  /** Kept for waiting work or for a restart. It is drawn after the allocated amount. */
  readonly held?: number;
  readonly total: number;
  /** Draws a line at this amount, such as a quota guarantee. */
  readonly mark?: number;
}

export function Meter({ label, parts, held = 0, total, mark }: MeterProps) {
  const [used = 0, offered = 0] = parts;
  return (
    <svg className="meter" viewBox="0 0 100 4" preserveAspectRatio="none" role="img" aria-label={label}>
      <rect className="free" width="100" height="4" />
      <rect className="offered" width={toPercent(used + held + offered, total)} height="4" />
      {held > 0 && (
        <rect className="held" width={toPercent(used + held, total)} height="4">
          <title>Held for waiting work or for a restart</title>
        </rect>
      )}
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
