// `npm run check:all`: the static checks, then every test that needs no root. A failure does not stop the later steps.
import { staticChecks } from "./checks.ts";
import { runStep } from "./steps.ts";
import { vitestStep } from "./vitest.ts";

const steps = [...staticChecks, vitestStep(["unit*", "e2e"], process.argv.slice(2))];
const failed = steps.filter((step) => runStep(step) !== "passed").map(({ name }) => name);
if (failed.length > 0) {
  process.stdout.write(`Failed: ${failed.join("; ")}\n`);
  process.exitCode = 1;
}
