// The results of benchmarks: tables of figures, and the targets that some figures have.
export interface Figure {
  readonly value: number;
  readonly unit: string;
  /** Null for a figure that cannot regress, such as a peer's or a size of the workload. */
  readonly better: "higher" | "lower" | null;
}

export type Cell = string | Figure;

export interface Table {
  /** The table replaces the text between `<!-- bench:ID -->` and `<!-- /bench -->` in the manual. */
  readonly id: string;
  readonly columns: readonly string[];
  /** The strings at the start of a row identify it across runs. */
  readonly rows: readonly (readonly Cell[])[];
  /** For developers: a benchmark prints them, and the manual does not. */
  readonly targets?: readonly Target[];
  readonly headlines?: readonly Headline[];
}

/** A row of the README's table. With a peer, it is also a bar of the manual's chart. */
export interface Headline {
  readonly name: string;
  readonly figure: Figure;
  /** The peer's figure has the same unit. */
  readonly peer?: { readonly name: string; readonly value: number };
  /** Says which timer or rate limit decides the figures. Their ratio is no speed, so the chart leaves it out. */
  readonly timer?: string;
}

/** What the README and the chart need of a table. */
export type Summary = Pick<Table, "headlines" | "targets">;

/** The figure must be at least `bound` if higher is better, and otherwise at most `bound`. */
export interface Target {
  readonly name: string;
  readonly figure: Figure;
  readonly bound: number;
}

/** A rate, or another figure that should be high. */
export function rate(value: number, unit = ""): Figure {
  return { value, unit, better: "higher" };
}

/** A time, a size, or another figure that should be low. */
export function cost(value: number, unit = ""): Figure {
  return { value, unit, better: "lower" };
}

export function reference(value: number, unit = ""): Figure {
  return { value, unit, better: null };
}

export function isMet({ figure, bound }: Target): boolean {
  return figure.better === "higher" ? figure.value >= bound : figure.value <= bound;
}

/** Three significant digits, but every digit of a whole number. */
export function formatCell(cell: Cell): string {
  if (typeof cell === "string") return cell;
  const digits = Math.abs(cell.value) >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 };
  const separator = cell.unit === "" || cell.unit === "%" ? "" : " ";
  return `${cell.value.toLocaleString("en", digits)}${separator}${cell.unit}`;
}

export function toMarkdown({ columns, rows }: Pick<Table, "columns" | "rows">): string {
  const alignments = columns.map((_, i) => (rows.some((row) => typeof row[i] === "object") ? "---:" : "---"));
  return [columns, alignments, ...rows].map((row) => `| ${row.map(formatCell).join(" | ")} |`).join("\n");
}

export function targetsTable(targets: readonly Target[]): Table {
  const rows = targets.map((target) => {
    const { name, figure, bound } = target;
    const limit = `${figure.better === "higher" ? "≥" : "≤"} ${formatCell({ ...figure, value: bound })}`;
    return [name, figure, limit, isMet(target) ? "met" : "missed"];
  });
  return { id: "targets", columns: ["Figure", "Measured", "Target", "Result"], rows };
}
