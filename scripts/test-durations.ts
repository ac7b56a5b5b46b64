// `npm run test:durations`: copies the duration of each file's last pass on this machine into test/suites/durations.json.
import { updateDurations } from "../test/suites/recorded-durations.ts";
import { measuredDurations } from "../test/suites/results.ts";

const measured = measuredDurations();
updateDurations(measured);
process.stdout.write(`Copied the durations of ${Object.keys(measured).length} files.\n`);
