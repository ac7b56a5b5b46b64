// The response of GET /tepui/v1/accounting, and its CSV form for the CLI and the web UI.

export const GROUPINGS = ["namespace", "user", "job"] as const;
export type Grouping = (typeof GROUPINGS)[number];

/** Allocated resources, multiplied by the hours for which they were held. A GB is 1024 MB. */
export interface ResourceHours {
  readonly cpuHours: number;
  readonly memGbHours: number;
  readonly gpuHours: number;
  /** Of `gpuHours`, those that the agents have measured. Absent if none, and in `periods`. */
  readonly gpuHoursMeasured?: number;
  /** The measured hours, weighted by the GPUs' utilization. */
  readonly gpuHoursUsed?: number;
  /** Revocable resources count only in these two, which are absent if there were none. */
  readonly revocableCpuHours?: number;
  readonly revocableMemGbHours?: number;
}

/** A row has the names of its grouping. `(other)` sums what exceeds a limit, and what the client may not view. */
export interface AccountingNames {
  /** The first part of the role. */
  readonly namespace?: string;
  /** The workload's kind, `framework` for tasks that declare no workload, or "" for `(other)`. */
  readonly kind?: string;
  /** The workload's path, or the framework's name. */
  readonly name?: string;
  /** Null if unknown. */
  readonly user?: string | null;
}

export interface AccountingRow extends AccountingNames, ResourceHours {}

export interface AccountingPeriod extends ResourceHours {
  /** The start, in ISO 8601. */
  readonly from: string;
  /** The parts of the report's first five rows, in their order. */
  readonly largest: readonly ResourceHours[];
}

/** The place of a namespace among all namespaces, or of a user within a namespace. The lowest usage goes first. */
export interface QueueStanding {
  readonly namespace: string;
  /** Only in a report by user. Null if unknown. */
  readonly user?: string | null;
  /** From 1, among those with any usage. Those that the client may not view count too. */
  readonly position: number;
  /** The usage in hours of the whole cluster, by its dominant resource. It halves every week. */
  readonly clusterHours: number;
  /** Only in a report by namespace. The order divides the usage by it. */
  readonly weight?: number;
}

export interface AccountingReport {
  readonly by: Grouping;
  /** What the report covers, in ISO 8601. Times are rounded outward to the hours, days or months that the cluster keeps. */
  readonly from: string;
  readonly to: string;
  /** The cluster has no usage from before this time. */
  readonly recordedSince: string;
  readonly total: ResourceHours;
  /** By descending dominant share. */
  readonly rows: readonly AccountingRow[];
  /** The length of each of `periods`, in UTC. */
  readonly step: "hour" | "day" | "month";
  readonly periods: readonly AccountingPeriod[];
  /** As of now, whatever the period. Empty in a report by job. */
  readonly standings?: readonly QueueStanding[];
}

export const NAME_FIELDS: Readonly<Record<Grouping, readonly (keyof AccountingNames)[]>> = {
  namespace: ["namespace"],
  user: ["user"],
  job: ["namespace", "kind", "name", "user"],
};

export const HOURS_FIELDS = ["cpuHours", "memGbHours", "gpuHours"] as const;

/** The columns of a report. Those of GPU use and of revocable resources appear only if a row has any. */
export function hoursFieldsOf(rows: readonly ResourceHours[]): readonly (keyof ResourceHours)[] {
  const hasRevocable = rows.some(({ revocableCpuHours }) => revocableCpuHours !== undefined);
  const hasGpuUse = rows.some(({ gpuHoursUsed }) => gpuHoursUsed !== undefined);
  return [
    ...HOURS_FIELDS,
    ...(hasGpuUse ? (["gpuHoursMeasured", "gpuHoursUsed"] as const) : []),
    ...(hasRevocable ? (["revocableCpuHours", "revocableMemGbHours"] as const) : []),
  ];
}

export const HOURS_TITLES: Readonly<Record<keyof ResourceHours, string>> = {
  cpuHours: "CPU hours",
  memGbHours: "Memory GB hours",
  gpuHours: "GPU hours",
  gpuHoursMeasured: "GPU hours measured",
  gpuHoursUsed: "GPU hours used",
  revocableCpuHours: "Revocable CPU hours",
  revocableMemGbHours: "Revocable GB hours",
};

/** Returns the header and one line for each row. */
export function csvLines({
  by,
  from,
  to,
  rows,
}: Pick<AccountingReport, "by" | "from" | "to" | "rows">): readonly string[] {
  const hours = hoursFieldsOf(rows);
  const lines = rows.map((row) => [
    from,
    to,
    ...NAME_FIELDS[by].map((field) => csvText(row[field] ?? "")),
    ...hours.map((field) => (row[field] ?? 0).toFixed(6)),
  ]);
  return [["from", "to", ...NAME_FIELDS[by], ...hours], ...lines].map((cells) => cells.join(","));
}

/** Spreadsheets take other beginnings for a formula, a number or a date. */
const TEXT_START = /^(?:$|\/|\*$|\(?\p{L})/u;
const BOOLEAN_OR_DATE =
  /^(?:true|false|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)(?:r?uary|ch|il|e|y|ust|t|[teo]*m?ber)?[-/. ]?\d[-/., \d]*)$/i;

/** Quotes alone do not keep a cell as text; a leading apostrophe does. */
function csvText(text: string): string {
  const staysText = TEXT_START.test(text) && !BOOLEAN_OR_DATE.test(text);
  return `"${staysText ? "" : "'"}${text.replaceAll('"', '""')}"`;
}
