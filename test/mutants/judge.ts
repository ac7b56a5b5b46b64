// Decides whether the tests notice one mutant. On a busy machine, one failure or timeout proves nothing: a test must
// fail with the mutant, pass without it, and fail with it again when it has three times as long.
import { groupBy } from "../../src/kernel/lists.ts";
import type { CoveringTest } from "./coverage.ts";
import type { Failure, RunTrial, Trial } from "./trial.ts";

const TIMEOUT_MS_MIN = 2_000;
const TIMEOUT_FACTOR = 3;

export interface Verdict {
  /** `over-budget` is a survivor whose slowest tests did not run. */
  readonly outcome: "killed" | "timeout" | "survived" | "over-budget" | "uncovered";
  /** The test file that noticed. */
  readonly by?: string;
}

export interface Runners {
  readonly mutated: RunTrial;
  readonly original: RunTrial;
  readonly restart: () => void;
}

/** @param budgetMs the CPU time that the chosen tests took without a mutant */
export async function judge(
  runners: Runners,
  tests: readonly CoveringTest[],
  budgetMs: number,
): Promise<Verdict> {
  if (tests.length === 0) return { outcome: "uncovered" };
  const chosen = fastest(tests, budgetMs);
  for (const [file, group] of groupBy(chosen, (test) => test.file)) {
    const slowestMs = group.reduce((most, { wallMs }) => Math.max(most, wallMs), 0);
    const timeoutMs = Math.ceil(TIMEOUT_MS_MIN + TIMEOUT_FACTOR * slowestMs);
    const failure = await confirmedFailure(runners, {
      file,
      tests: group.map(({ position }) => position),
      timeoutMs,
    });
    if (failure !== undefined) return { outcome: failure.isTimeout ? "timeout" : "killed", by: file };
  }
  return { outcome: chosen.length < tests.length ? "over-budget" : "survived" };
}

function fastest(tests: readonly CoveringTest[], budgetMs: number): readonly CoveringTest[] {
  const chosen: CoveringTest[] = [];
  let spentMs = 0;
  for (const test of tests.toSorted((a, b) => a.cpuMs - b.cpuMs)) {
    if (spentMs >= budgetMs) break;
    chosen.push(test);
    spentMs += test.cpuMs;
  }
  return chosen;
}

async function confirmedFailure(
  { mutated, original, restart }: Runners,
  trial: Trial,
): Promise<Failure | undefined> {
  const { failure } = await mutated(trial);
  if (failure === undefined) return undefined;
  const alone = failure.position === undefined ? trial : { ...trial, tests: [failure.position] };
  // The test may need the earlier ones of its file, or a mutant may have damaged the worker's state.
  for (const control of [alone, { file: trial.file, timeoutMs: TIMEOUT_FACTOR * trial.timeoutMs }]) {
    if ((await original(control)).failure === undefined)
      return (await mutated({ ...control, timeoutMs: TIMEOUT_FACTOR * control.timeoutMs })).failure;
    restart();
  }
  return undefined;
}
