// Runs only the static checks. CI runs the tests separately.
import { staticChecks } from "./checks.ts";
import { runSteps } from "./steps.ts";

runSteps(staticChecks);
