// Decides whether the tests notice one mutant. On a busy machine, one failure or timeout proves nothing: a test must
// fail with the mutant, pass without it, and fail with it again when it has three times as long.
import { maxOf } from "../../src/kernel/lists.ts";
import type { CoveringTest } from "./coverage.ts";
import type { Failure, RunTrial, Trial } from "./trial.ts";

const TIMEOUT_MS_MIN = 2_000;
const TIMEOUT_FACTOR = 3;
/** A new worker also has to load the sources. */
const CPU_MS_MIN = 6_000;
/** A test counts as this much cheaper for each word that its path shares with the mutated file's. */
const SHARED_WORD_FACTOR = 8;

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
  mutatedFile = "",
): Promise<Verdict> {
  if (tests.length === 0) return { outcome: "uncovered" };
  const chosen = withinBudget(mostPromisingFirst(tests, mutatedFile), budgetMs);
  for (const [file, group] of Map.groupBy(chosen, (test) => test.file)) {
    const slowestMs = group.reduce((most, { wallMs }) => Math.max(most, wallMs), 0);
    const timeoutMs = Math.ceil(TIMEOUT_MS_MIN + TIMEOUT_FACTOR * slowestMs);
    const failure = await confirmedFailure(runners, {
      file,
      tests: group.map(({ position }) => position),
      withEarlier: group.some(({ needsEarlier }) => needsEarlier),
      timeoutMs,
      cpuMsMax: group.reduce(
        (sum, { cpuMs }) => sum + 2 * cpuMs,
        CPU_MS_MIN + maxOf(group.map(({ setupMs }) => 2 * setupMs)),
      ),
    });
    if (failure !== undefined) return { outcome: failure.isTimeout ? "timeout" : "killed", by: file };
  }
  return { outcome: chosen.length < tests.length ? "over-budget" : "survived" };
}

function mostPromisingFirst(tests: readonly CoveringTest[], mutatedFile: string): readonly CoveringTest[] {
  const words = mutatedFile.match(/\w{3,}/g) ?? [];
  const costOf = ({ file, cpuMs, setupMs }: CoveringTest) =>
    (cpuMs + setupMs) / SHARED_WORD_FACTOR ** words.filter((word) => file.includes(word)).length;
  return tests.toSorted((a, b) => costOf(a) - costOf(b));
}

function withinBudget(tests: readonly CoveringTest[], budgetMs: number): readonly CoveringTest[] {
  const chosen: CoveringTest[] = [];
  let spentMs = 0;
  for (const test of tests) {
    if (spentMs >= budgetMs) break;
    spentMs += test.cpuMs + (chosen.some(({ file }) => file === test.file) ? 0 : test.setupMs);
    chosen.push(test);
  }
  return chosen;
}

function longerLimits({ timeoutMs, cpuMsMax }: Trial) {
  return { timeoutMs: TIMEOUT_FACTOR * timeoutMs, cpuMsMax: TIMEOUT_FACTOR * cpuMsMax };
}

async function confirmedFailure(
  { mutated, original, restart }: Runners,
  trial: Trial,
): Promise<Failure | undefined> {
  const { failure } = await mutated(trial);
  if (failure === undefined) return undefined;
  const alone = failure.position === undefined ? trial : { ...trial, tests: [failure.position] };
  // The test may need the earlier ones of its file, or a mutant may have damaged the worker's state.
  for (const control of [alone, { file: trial.file, ...longerLimits(trial) }]) {
    if ((await original(control)).failure === undefined)
      return (await mutated({ ...control, ...longerLimits(control) })).failure;
    restart();
  }
  return undefined;
}
