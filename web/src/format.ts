// Formats numbers, resources, times and states for display.
import { currentTimeZone } from "./time-zone.ts";

const DATE_STYLES = {
  time: { timeStyle: "medium" },
  date: { dateStyle: "short" },
  day: { dateStyle: "full" },
  dateTime: { dateStyle: "medium", timeStyle: "medium" },
  timestamp: { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit" },
} satisfies Record<string, Intl.DateTimeFormatOptions>;
const NUMBER = new Intl.NumberFormat(undefined, { maximumFractionDigits: 1 });
const FRACTION = new Intl.NumberFormat(undefined, { maximumFractionDigits: 3 });
const PERCENT = new Intl.NumberFormat(undefined, { style: "percent", maximumFractionDigits: 1 });
const dateFormats = new Map<string, Intl.DateTimeFormat>();

function formatDate(ms: number, style: keyof typeof DATE_STYLES): string {
  if (Number.isNaN(new Date(ms).getTime())) return "unknown";
  const timeZone = currentTimeZone();
  const key = `${style} ${timeZone}`;
  const format =
    dateFormats.get(key) ?? new Intl.DateTimeFormat(undefined, { ...DATE_STYLES[style], timeZone });
  dateFormats.set(key, format);
  return format.format(ms);
}

export function formatTime(ms: number): string {
  return formatDate(ms, "time");
}

export function formatDay(ms: number): string {
  return formatDate(ms, "day");
}

export function formatDateTime(ms: number): string {
  return formatDate(ms, "dateTime");
}

/** Only the time for today; otherwise with the month and day. */
export function formatTimestamp(ms: number): string {
  return formatDate(ms, "date") === formatDate(Date.now(), "date")
    ? formatTime(ms)
    : formatDate(ms, "timestamp");
}

export function formatNumber(value: number): string {
  return (Math.abs(value) < 1 ? FRACTION : NUMBER).format(value);
}

export function formatPercent(fraction: number): string {
  return PERCENT.format(fraction);
}

export function formatMemory(megabytes: number): string {
  if (megabytes >= 1024 * 1024) return `${formatNumber(megabytes / 1024 / 1024)} TB`;
  return megabytes >= 1024 ? `${formatNumber(megabytes / 1024)} GB` : `${formatNumber(megabytes)} MB`;
}

export function formatPeakMemory(bytes: number | undefined): string {
  return bytes === undefined ? "–" : formatBytes(bytes);
}

const BYTE_UNITS = ["bytes", "KB", "MB", "GB", "TB"];

export function formatBytes(bytes: number): string {
  let unit = 0;
  for (; bytes >= 1024 && unit < BYTE_UNITS.length - 1; unit++) bytes /= 1024;
  return `${formatNumber(bytes)} ${BYTE_UNITS[unit]}`;
}

/** "1 task", "2 tasks". */
export function formatCount(count: number, noun: string): string {
  return `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;
}

const RESOURCE_NAMES: Readonly<Record<string, string>> = {
  cpus: "CPUs",
  mem: "memory",
  disk: "disk",
  gpus: "GPUs",
};

export function formatResourceName(name: string): string {
  return RESOURCE_NAMES[name] ?? name;
}

/** "1,000 CPUs", "2 GB of memory". */
export function formatResource(name: string, value: number): string {
  if (name === "mem" || name === "disk") return `${formatMemory(value)} of ${formatResourceName(name)}`;
  return `${formatNumber(value)} ${value === 1 ? formatResourceName(name).replace(/s$/, "") : formatResourceName(name)}`;
}

/** "1,000", "2 GB": the amount without the resource name. */
export function formatQuantity(name: string, value: number): string {
  return name === "mem" || name === "disk" ? formatMemory(value) : formatNumber(value);
}

export function formatResources(resources: Readonly<Record<string, number>>): string {
  return Object.entries(resources)
    .map(([name, value]) => formatResource(name, value))
    .join(", ");
}

/** Uses the largest unit that fits. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(0, ms) / 1_000;
  if (seconds < 90) return `${seconds < 10 ? formatNumber(seconds) : Math.round(seconds)} s`;
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`;
  return seconds < 36 * 3_600 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} days`;
}

/** The master writes times in UTC and sizes in megabytes. */
export function formatCause(text: string): string {
  return text
    .replace(/(?<=(?:(?:attempt|first|last|[\d:]) at|since|until) )\d{4}-[\d-]+T[\d:]+Z/g, (time) =>
      formatTimestamp(Date.parse(time)),
    )
    .replace(
      /(?<= agent has )([\d.]+) MB( of \w+ (?:\(the largest has|free \(the most is) )([\d.]+)/,
      (_, needed, between, available) =>
        formatMemory(Number(needed)) + between + formatMemory(Number(available)),
    );
}

/** Turns `TASK_RUNNING` into "running". */
export function formatState(state: string): string {
  return state
    .replace(/^TASK_/, "")
    .replaceAll("_", " ")
    .toLowerCase();
}

type Severity = "success" | "warning" | "critical" | "neutral";

const SEVERITIES: readonly (readonly [RegExp, Severity])[] = [
  [/^(task_)?running$|^connected|^succeeded|^healthy|^available|^open$/, "success"],
  [
    /finished|killed$|completed|stopped|\bending|never run|drained|deactivated|^created$|^paused$|^superseded$|^closed$|^idle$|^deleting$|^exited \(0\)/,
    "neutral",
  ],
  [
    /staging|starting|killing|deploying|waiting|scheduled|provisioned|draining|planned|in use|^pending$|^held$|^awaiting promotion$|^notified$|^removing$|^degraded$|^creating$|^booting$/,
    "warning",
  ],
];

export function stateSeverity(state: string): Severity {
  return SEVERITIES.find(([pattern]) => pattern.test(state.toLowerCase()))?.[1] ?? "critical";
}
