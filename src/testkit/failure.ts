// Reports a failed simulation: the test's error, how to reproduce it, and where the master's log was written.

import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { shellWord } from "../kernel/text/shell-word.ts";
import { HARD_STATE_FILE_NAME } from "../log/index.ts";
import type { Attempt } from "./attempt.ts";
import type { InjectedFault } from "./cluster.ts";
import { formatFault } from "./faults/plan.ts";
import { LOG_DIRECTORY, type MasterMachine } from "./machines/master-machine.ts";
import { filesOf } from "./master-log.ts";
import { findingLines } from "./report/format.ts";

export interface FailureDetails {
  readonly attempt: Attempt;
  /** Number of faults before shrinking. */
  readonly faultsBefore: number;
  /** Shrinking finished or was disabled, so more time would not shorten the list. */
  readonly isMinimal: boolean;
  /** The same seed produced a different run. */
  readonly isNondeterministic: boolean;
  /** Of the run before shrinking. */
  readonly neverHappened: readonly string[];
  readonly story: readonly string[];
  readonly logDir: string;
}

/**
 * Writes the log of the most up-to-date master as a master data directory, replacing the log of an earlier run.
 * @param requested the target; a temporary directory is used if it is undefined or contains an unrelated `log`
 * directory
 */
export async function writeLog({ world, report }: Attempt, requested: string | undefined): Promise<string> {
  const dir =
    requested === undefined || (await hasUnrelatedFiles(join(requested, LOG_DIRECTORY)))
      ? await mkdtemp(join(tmpdir(), `tepui-simulation-${fileName(report.seed)}-`))
      : requested;
  await saveLog(world.mostUpToDate(), dir);
  return dir;
}

/** Writes a data directory that the CLI can read. */
export async function saveLog(master: MasterMachine, dir: string): Promise<void> {
  await rm(join(dir, LOG_DIRECTORY), { recursive: true, force: true });
  for (const [path, bytes] of filesOf(master)) {
    await mkdir(dirname(join(dir, path)), { recursive: true });
    await writeFile(join(dir, path), bytes);
  }
}

/** A project may already have a `log` directory with unrelated files. */
async function hasUnrelatedFiles(dir: string): Promise<boolean> {
  const names = await readdir(dir).catch((): string[] => []);
  return names.length > 0 && !names.includes(HARD_STATE_FILE_NAME);
}

function fileName(seed: string): string {
  return seed.replace(/[^\w-]+/g, "-").slice(0, 40);
}

/** Appends the report to the original error, so that test runners still show their diff of values. */
export function annotateError(details: FailureDetails): Error {
  const { error } = details.attempt.failure ?? {};
  const explanation = `\n\n${formatReport(details)}`;
  if (!(error instanceof Error)) return new Error(`${String(error)}${explanation}`, { cause: error });
  const { message, stack = "" } = error;
  const fullMessage = `${message}${explanation}`;
  const set = (name: string, value: string): void =>
    void Reflect.defineProperty(error, name, {
      value,
      configurable: true,
      writable: true,
      enumerable: false,
    });
  set("message", fullMessage);
  set(
    "stack",
    stack.includes(message)
      ? stack.replace(message, () => fullMessage)
      : `${error.name}: ${fullMessage}\n${stack}`,
  );
  return error;
}

function formatReport({
  attempt,
  faultsBefore,
  isMinimal,
  isNondeterministic,
  neverHappened,
  story,
  logDir,
}: FailureDetails): string {
  const { report, faults, realIo: used } = attempt;
  const runs = [...new Set(faults.map(({ run }) => run))];
  const lists = runs.flatMap((run) => [
    runs.length > 1 || run > 1 ? `  in run ${run}:` : [],
    ...faults.filter((fault) => fault.run === run).map((fault) => `  ${formatInjected(fault)},`),
  ]);
  const shorter = faultsBefore > faults.length ? ` (shrunk from ${faultsBefore})` : "";
  return [
    `simulation: seed ${JSON.stringify(report.seed)}, ${formatFaultCount(faults.length)}${shorter}`,
    ...lists.flat(),
    ...(isMinimal || faults.length < 2 ? [] : [SHRINK_HINT]),
    ...(isNondeterministic ? [formatNondeterminism(used)] : []),
    ...findingLines({ warnings: report.warnings, ...(report.fork && { assumptions: report.assumptions }) }),
    // A test that fails without any fault may have relied on one.
    ...(faults.length === 0
      ? findingLines({ neverHappened: [...new Set(neverHappened)] })
      : ["what happened:", ...story]),
    `master log: npx tepui log cat ${shellWord(logDir)}`,
  ].join("\n");
}

/** A stated duration would cancel a drain that has outlasted it. */
function formatInjected(fault: InjectedFault): string {
  return formatFault(fault.drains?.some(({ wasLate }) => wasLate) ? { ...fault, durationMs: 0 } : fault);
}

const SHRINK_HINT = 'shrinking timed out; allow more time with simulate({ shrinkFor: "1 minute" })';

function formatFaultCount(faults: number): string {
  return faults === 1 ? "1 fault" : `${faults === 0 ? "no" : faults} faults`;
}

function formatNondeterminism(used: readonly string[]): string {
  const cause =
    used.length === 0
      ? "the test uses something that is not simulated, or keeps state between runs"
      : `the test uses I/O that is not simulated: ${used.join(", ")}`;
  return `the same seed produced a different run: ${cause}`;
}
