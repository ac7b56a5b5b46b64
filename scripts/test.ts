// `npm test`: runs the quick tests that need only Node. Arguments go to vitest: `npm test -- test/unit/raft`.
import { RESUME, runVitest } from "./vitest.ts";

const args = process.argv.slice(2);
const namesSystemTest = args.some((arg) => /test\/(system|conformance)/.test(arg));
runVitest(
  namesSystemTest ? ["*"] : ["unit*", "e2e"],
  args,
  args.every((arg) => arg === RESUME) ? ["quick"] : [],
);
