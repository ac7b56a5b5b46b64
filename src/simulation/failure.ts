// Reports a failed simulation: the test's error, how to reproduce it, and where the master's log was written.
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { HARD_STATE_FILE_NAME } from "../log/index.ts";
import type { Attempt } from "./attempt.ts";
import { faultText } from "./faults/plan.ts";
import { filesOf } from "./log-of-master.ts";
import { LOG_DIRECTORY } from "./machines/master-machine.ts";

export interface FailureFacts {
  readonly attempt: Attempt;
  /** Number of faults before shrinking. */
  readonly faultsBefore: number;
  /** Shrinking finished or was disabled, so more time would not shorten the list. */
  readonly isShortest: boolean;
  /** The same seed produced a different run. */
  readonly differs: boolean;
  readonly logFolder: string;
}

/**
 * Writes the log of the most up-to-date master as a master data directory, replacing the log of an earlier run.
 * @param requested the target; a temporary directory is used if it is undefined or contains an unrelated `log`
 * directory
 */
export async function writeLog({ world, report }: Attempt, wanted: string | undefined): Promise<string> {
  const folder =
    wanted === undefined || (await holdsOthers(join(wanted, LOG_DIRECTORY)))
      ? await mkdtemp(join(tmpdir(), `tepui-simulation-${fileName(report.seed)}-`))
      : wanted;
  await rm(join(folder, LOG_DIRECTORY), { recursive: true, force: true });
  for (const [path, bytes] of filesOf(world.furthest())) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), bytes);
  }
  return folder;
}

/** A project may already have a `log` directory with unrelated files. */
async function holdsOthers(folder: string): Promise<boolean> {
  const names = await readdir(folder).catch((): string[] => []);
  return names.length > 0 && !names.includes(HARD_STATE_FILE_NAME);
}

function fileName(seed: string): string {
  return seed.replace(/[^\w-]+/g, "-").slice(0, 40);
}

/** Appends the report to the original error, so that test runners still show their diff of values. */
export function explained(facts: FailureFacts): Error {
  const { error } = facts.attempt.failure ?? {};
  const explanation = `\n\n${explanationOf(facts)}`;
  if (!(error instanceof Error)) return new Error(`${String(error)}${explanation}`, { cause: error });
  const { message, stack = "" } = error;
  const said = `${message}${explanation}`;
  const set = (name: string, value: string): void =>
    void Reflect.defineProperty(error, name, {
      value,
      configurable: true,
      writable: true,
      enumerable: false,
    });
  set("message", said);
  set(
    "stack",
    stack.includes(message) ? stack.replace(message, () => said) : `${error.name}: ${said}\n${stack}`,
  );
  return error;
}

function explanationOf({ attempt, faultsBefore, isShortest, differs, logFolder }: FailureFacts): string {
  const { report, faults, used } = attempt;
  const runs = [...new Set(faults.map(({ run }) => run))];
  const lists = runs.flatMap((run) => [
    runs.length > 1 || run > 1 ? `  in run ${run}:` : [],
    ...faults.filter((fault) => fault.run === run).map((fault) => `  ${faultText(fault)},`),
  ]);
  const shorter = faultsBefore > faults.length ? ` (shrunk from ${faultsBefore})` : "";
  return [
    `simulation: seed ${JSON.stringify(report.seed)}, ${countText(faults.length)}${shorter}`,
    ...lists.flat(),
    ...(isShortest || faults.length < 2 ? [] : [LONGER]),
    ...(differs ? [differenceText(used)] : []),
    `master log: npx tepui log cat ${logFolder}`,
  ].join("\n");
}

const LONGER = 'shrinking timed out; allow more time with simulate({ shrinkFor: "1 minute" })';

function countText(faults: number): string {
  return faults === 1 ? "1 fault" : `${faults === 0 ? "no" : faults} faults`;
}

function differenceText(used: readonly string[]): string {
  const cause =
    used.length === 0
      ? "the test uses something that is not simulated, or keeps state between runs"
      : `the test uses I/O that is not simulated: ${used.join(", ")}`;
  return `the same seed produced a different run: ${cause}`;
}
