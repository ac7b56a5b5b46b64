// `npm test`: runs the tests that need only Node. Arguments go to vitest: `npm test -- test/unit/raft`.
import { FULL_ONLY_UNIT } from "../test/suites/full-only.ts";
import { runVitest } from "./vitest.ts";

const args = process.argv.slice(2);
const namesSystemTest = args.some((arg) => /test\/(system|conformance)/.test(arg));
const exclusions = FULL_ONLY_UNIT.map((file) => `--exclude=${file}`);
runVitest(namesSystemTest ? ["*"] : ["unit*", "e2e"], args.length > 0 ? args : exclusions);
