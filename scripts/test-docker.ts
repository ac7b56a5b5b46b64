// `npm run test:docker`: runs the tests in test/docker, which need root. It first installs the programs that they need, from
// Debian, conda-forge, PyPI and npm. Arguments go to vitest.
import { ensureDocker } from "../test/docker/programs.ts";
import { runVitest } from "./vitest.ts";

await ensureDocker().catch((error: Error) => {
  process.stderr.write(`Cannot run the Docker tests: ${error.message}\n`);
  process.exit(1);
});
runVitest(["docker"], process.argv.slice(2));
