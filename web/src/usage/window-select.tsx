// Selects the length of the period that usage charts cover.
const WINDOWS = [
  { value: "10m", label: "10 minutes", ms: 600_000 },
  { value: "1h", label: "1 hour", ms: 3_600_000 },
  { value: "6h", label: "6 hours", ms: 21_600_000 },
  { value: "24h", label: "24 hours", ms: 86_400_000 },
];
export const WINDOW_DEFAULT = "1h";

/** Returns the shortest window of at least this length, or the longest. */
export function windowCovering(lengthMs: number): string {
  return WINDOWS.find(({ ms }) => ms >= lengthMs)?.value ?? "24h";
}

interface WindowSelectProps {
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function WindowSelect({ value, onChange }: WindowSelectProps) {
  const isListed = WINDOWS.some((each) => each.value === value);
  return (
    <select
      aria-label="Period of the usage charts"
      value={value}
      onChange={({ target }) => onChange(target.value)}
    >
      {[...WINDOWS, ...(isListed ? [] : [{ value, label: value }])].map((each) => (
        <option key={each.value} value={each.value}>
          {each.label}
        </option>
      ))}
    </select>
  );
}
