// Decides which figures differ between two commits by more than their noise.
import { median } from "./statistics.ts";
import type { Figure, Table } from "./table.ts";

/** A figure that counts clock ticks often differs by exactly its noise, and rounding must not decide that tie. */
const ROUNDING_ERROR = 1e-9;

/** The tables of each round. */
export type Rounds = readonly (readonly Table[])[];

export interface Comparison {
  readonly name: string;
  /** Medians. */
  readonly before: Figure;
  readonly after: Figure;
  readonly verdict: "worse" | "better" | "unchanged";
}

/**
 * A figure has changed if its medians differ by more than the tolerance, and by more than the two sides' ranges added
 * together. Figures that only one side has are not compared.
 * @param tolerance a fraction of the earlier median
 */
export function compareRounds(before: Rounds, after: Rounds, tolerance: number): readonly Comparison[] {
  const earlier = samplesOf(before);
  return [...samplesOf(after)].flatMap(([name, { figure, values }]): Comparison | [] => {
    const old = earlier.get(name);
    if (old?.figure.unit !== figure.unit) return [];
    const [from, to] = [median(old.values), median(values)];
    const noise = Math.max(tolerance * Math.abs(from), rangeOf(old.values) + rangeOf(values));
    const gain = figure.better === "higher" ? to - from : from - to;
    const verdict =
      Math.abs(gain) <= noise * (1 + ROUNDING_ERROR) ? "unchanged" : gain > 0 ? "better" : "worse";
    return { name, before: { ...figure, value: from }, after: { ...figure, value: to }, verdict };
  });
}

function rangeOf(values: readonly number[]): number {
  return Math.max(...values) - Math.min(...values);
}

function samplesOf(rounds: Rounds): ReadonlyMap<string, { figure: Figure; values: readonly number[] }> {
  const samples = new Map<string, { figure: Figure; values: readonly number[] }>();
  for (const [name, figure] of rounds.flat().flatMap(figuresOf))
    samples.set(name, { figure, values: [...(samples.get(name)?.values ?? []), figure.value] });
  return samples;
}

/** Names each figure by its table, the strings at the start of its row, and its column. */
function figuresOf({ id, columns, rows }: Table): readonly (readonly [string, Figure])[] {
  const seen: string[] = [];
  return rows.flatMap((row) => {
    const firstFigure = row.findIndex((cell) => typeof cell !== "string");
    const label = row.slice(0, firstFigure).filter(Boolean).join(", ");
    const repeats = seen.filter((each) => each === label).length;
    seen.push(label);
    const name = `${id}: ${label}${repeats === 0 ? "" : ` (${repeats + 1})`}`;
    return row.flatMap((cell, i) =>
      typeof cell === "string" || cell.better === null ? [] : [[`${name}: ${columns[i]}`, cell] as const],
    );
  });
}
