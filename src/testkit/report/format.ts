// Combines the findings of several seeds, and formats findings as text.
import type { SimulationFindings } from "./types.ts";

/** How many names a sentence lists. */
const NAMES_REPORTED_MAX = 10;
/** How many findings of each kind are printed. */
const LINES_PRINTED_MAX = 20;

export function listOf(names: readonly string[]): string {
  const more = names.length - NAMES_REPORTED_MAX;
  return `${names.slice(0, NAMES_REPORTED_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

export function formatSeeds(seeds: readonly string[]): string {
  return `${seeds.length === 1 ? "seed" : "seeds"} ${listOf(seeds)}`;
}

/** A sentence that does not apply to every run names its seeds. */
export function combineFindings(
  runs: readonly (SimulationFindings & { readonly seed: string })[],
): SimulationFindings {
  const combine = (kind: Exclude<keyof SimulationFindings, "faults">): readonly string[] => {
    const all = runs.flatMap((run) => [...new Set(run[kind])].map((text) => ({ text, seed: run.seed })));
    return [...Map.groupBy(all, ({ text }) => text)].map(([text, found]) =>
      found.length === runs.length ? text : `${text} (${formatSeeds(found.map(({ seed }) => seed))})`,
    );
  };
  return {
    warnings: combine("warnings"),
    assumptions: combine("assumptions"),
    faults: runs.flatMap(({ faults }) => faults),
    unfinished: combine("unfinished"),
    neverHappened: combine("neverHappened"),
  };
}

export function findingLines(findings: Partial<SimulationFindings>): readonly string[] {
  const faults = [...Map.groupBy(findings.faults ?? [], ({ fault }) => fault)].map(([name, all]) => {
    const targets = listOf([...new Set(all.flatMap(({ on }) => on))].sort());
    return `${name}, ${all.length === 1 ? "once" : `${all.length} times`}, on ${targets}`;
  });
  return [
    ...labeled("warning", findings.warnings),
    ...labeled("assumed", findings.assumptions),
    ...labeled("fault", faults),
    ...labeled("unfinished", findings.unfinished),
    ...labeled("never happened", findings.neverHappened),
  ];
}

function labeled(label: string, texts: readonly string[] = []): readonly string[] {
  const more = texts.length - LINES_PRINTED_MAX;
  return [...texts.slice(0, LINES_PRINTED_MAX), ...(more > 0 ? [`${more} more`] : [])].map(
    (text) => `  ${label}: ${text}`,
  );
}
