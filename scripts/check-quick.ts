// `npm run check:quick`: format, lint, types, and the unit tests affected by uncommitted changes.
import { staticChecks } from "./checks.ts";
import { runSteps } from "./steps.ts";

const quick = staticChecks.filter(({ name }) => /lint|types/.test(name));
runSteps([...quick, { name: "tests", command: ["vitest", "run", "--project", "unit*", "--changed"] }]);
