// `npm run test:plan`: prints the parts of CI with their estimated minutes. With `-- --files` it also lists their files.
import { estimator, parts } from "../test/suites/parts.ts";
import { chooseSlice, currentCommit } from "../test/suites/slices.ts";

/** `npm ci` and `npm test`. The recorded durations are rounded up, which is too coarse for its short files. */
const QUICK_SECONDS = 200;
const FIXED_MINUTES_MAX = 50;

const { quick, main, slices, release } = parts();
const estimate = estimator();
const chosen = chooseSlice(currentCommit(), process.env.TEPUI_SLICE);
const secondsOf = (ids: readonly string[]) => ids.reduce((sum, id) => sum + estimate(id), 0);

function print(name: string, ids: readonly string[], seconds = secondsOf(ids)): void {
  const minutes = (seconds / 60).toFixed(1);
  process.stdout.write(
    `${name.padEnd(24)}${`${ids.length}`.padStart(4)} files${minutes.padStart(7)} minutes\n`,
  );
  if (process.argv.includes("--files")) for (const id of ids) process.stdout.write(`  ${id}\n`);
}

const fixedSeconds = QUICK_SECONDS + secondsOf(main);
print("fixed part", [...quick, ...main], fixedSeconds);
for (const [at, ids] of slices.entries())
  print(`slice ${at + 1}${at + 1 === chosen ? " (selected)" : ""}`, ids);
print("only for a release", release);
if (fixedSeconds > FIXED_MINUTES_MAX * 60)
  process.stdout.write(
    `The fixed part is over ${FIXED_MINUTES_MAX} minutes, which leaves little time for a slice.\n`,
  );
