// `npm run check`: the static checks, then `npm test`.
import { staticChecks } from "./checks.ts";
import { runSteps } from "./steps.ts";

runSteps([...staticChecks, { name: "tests", command: ["scripts/test.ts", ...process.argv.slice(2)] }]);
