// Draws, records and scores samples of mutants.
import { hash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Mutant } from "./generate.ts";
import type { Verdict } from "./judge.ts";

const SAMPLES = join(import.meta.dirname, "samples");
const EXCERPT_CHARACTERS_MAX = 100;
const Z_95 = 1.96;

export interface Row extends Verdict {
  readonly id: string;
  readonly mutant: string;
}

/** Leaves out the recorded samples of other seeds, because tests were written for their survivors. */
export function drawSample(mutants: readonly Mutant[], seed: string, count: number): readonly Mutant[] {
  const others = readdirSync(SAMPLES).filter((name) => name !== `${seed}.jsonl`);
  const lines = others.flatMap((name) => readFileSync(join(SAMPLES, name), "utf8").trim().split("\n"));
  const used = new Set(lines.map((line) => JSON.parse(line).id));
  return mutants
    .filter(({ id }) => !used.has(id))
    .map((mutant) => ({ mutant, rank: hash("sha1", `${seed} ${mutant.id}`) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .slice(0, count)
    .map(({ mutant }) => mutant);
}

/** @throws Error if the seed has a record, which must keep its first result */
export function recordSample(seed: string, rows: readonly Row[]): void {
  const text = rows.map((row) => `${JSON.stringify(row)}\n`).join("");
  writeFileSync(join(SAMPLES, `${seed}.jsonl`), text, { flag: "wx" });
}

export function describeMutant({ target, location, original, replacement }: Mutant): string {
  const excerpt = (code: string) => code.replaceAll(/\s+/g, " ").slice(0, EXCERPT_CHARACTERS_MAX);
  return `${target.file}:${location.start.line + 1} ${excerpt(original)} → ${excerpt(replacement)}`;
}

export function scoreText(rows: readonly Row[]): string {
  const reasons = JSON.parse(readFileSync(join(import.meta.dirname, "equivalent.json"), "utf8"));
  const killed = rows.filter(({ by }) => by !== undefined).length;
  const equivalent = rows.filter(({ id, by }) => by === undefined && id in reasons).length;
  const share = (total: number) => `${killed} of ${total} (${((100 * killed) / (total || 1)).toFixed(1)}%)`;
  const changing = rows.length - equivalent;
  const interval = `95% confidence interval ${intervalText(killed, changing || 1)}`;
  return `Killed ${share(rows.length)}; without the known equivalent mutants, ${share(changing)}, ${interval}`;
}

/** Wilson's score interval, which stays accurate near 100%. */
function intervalText(killed: number, total: number): string {
  const center = killed + Z_95 ** 2 / 2;
  const margin = Z_95 * Math.sqrt((killed * (total - killed)) / total + Z_95 ** 2 / 4);
  const percent = (count: number) => `${Math.round((100 * count) / (total + Z_95 ** 2))}%`;
  return `${percent(center - margin)} to ${percent(center + margin)}`;
}
