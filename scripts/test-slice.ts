// `npm run test:slice`: runs the slice that the commit or TEPUI_SLICE selects, and lists the files that it did not reach.
// Under `.ci/run` it keeps to the time limits of test/suites/slices.ts. Running out of time is no failure.
import { assertDefined } from "../src/kernel/assert.ts";
import { filesOf } from "../test/suites/parts.ts";
import { ROOT } from "../test/suites/recorded-durations.ts";
import { openResults } from "../test/suites/results.ts";
import {
  chooseSlice,
  currentCommit,
  elapsedSeconds,
  mayStart,
  SLICES,
  STOP_SECONDS,
} from "../test/suites/slices.ts";
import { runStep } from "./steps.ts";
import { installFor, prepare } from "./test-programs.ts";
import { RESUME, vitestStep } from "./vitest.ts";

const args = process.argv.slice(2);
const slice = chooseSlice(currentCommit(), process.env.TEPUI_SLICE);
const results = assertDefined(openResults(ROOT), "the results of a git checkout");
const passed = args.includes(RESUME) ? results.passed() : [];
const files = filesOf(`slice-${slice}`).filter((id) => !passed.includes(id));
const startedAtMs = Date.now();

function remainingMs(): number | undefined {
  const elapsed = elapsedSeconds();
  return elapsed === undefined ? undefined : Math.max(1, Math.ceil(1_000 * (STOP_SECONDS - elapsed)));
}

function finish(hasFailed: boolean): never {
  const ended = results.latest(startedAtMs);
  const missed = files.filter((id) => !ended.has(id));
  for (const id of missed) process.stdout.write(`Not reached: ${id}\n`);
  process.stdout.write(
    `Slice ${slice} of ${SLICES}: ${files.length - missed.length} of ${files.length} files ran.\n`,
  );
  process.exit(hasFailed || files.some((id) => ended.get(id)?.passed === false) ? 1 : 0);
}

process.stdout.write(
  `Running slice ${slice} of ${SLICES}. To repeat it: TEPUI_SLICE=${slice} npm run test:slice\n`,
);
if (!mayStart(elapsedSeconds(), 0)) finish(false);
const installMsMax = remainingMs();
if (installMsMax !== undefined) setTimeout(() => finish(false), installMsMax);
await prepare("slice", () => installFor(files));
finish(runStep(vitestStep(["*"], args, [`slice-${slice}`]), remainingMs()) === "failed");
