// Runs the tests that need root: `npm run test:system`, `test:docker`, `test:kubernetes`, `test:main` and `test:full`. The first
// argument is the suite, and the others go to vitest: `npm run test:system -- web-ui`. It first installs the suite's programs.
// With `--resume` it skips the files that have passed on the same sources. The suite `full` also takes names of shards, and
// `--status`, which only prints their results.

import { ensureBuildKit, ensureDocker } from "../test/docker/programs.ts";
import { filesOf } from "../test/suites/parts.ts";
import { ROOT } from "../test/suites/recorded-durations.ts";
import { openResults } from "../test/suites/results.ts";
import { filesByShard, SHARD_NAMES } from "../test/suites/shards.ts";
import { summarize } from "../test/suites/summary.ts";
import { ensureMetricsServer } from "../test/support/programs.ts";
import { installAll, installFor, installForKubernetes, prepare } from "./test-programs.ts";
import { runVitest } from "./vitest.ts";

interface Suite {
  readonly projects: readonly string[];
  /** By default, all files of the projects run. */
  readonly selections?: readonly string[];
  install(): Promise<unknown>;
}

const SUITES: Readonly<Record<string, Suite>> = {
  system: { projects: ["system*"], install: installAll },
  docker: { projects: ["docker"], install: () => ensureDocker().then(ensureBuildKit) },
  kubernetes: { projects: ["kubernetes"], install: installForKubernetes },
  main: { projects: ["*"], selections: ["main"], install: () => installFor(filesOf("main")) },
  full: {
    projects: ["*"],
    selections: SHARD_NAMES,
    install: () => installAll().then(ensureBuildKit).then(ensureMetricsServer),
  },
};

const [name = "", ...args] = process.argv.slice(2);
const suite = SUITES[name];
if (suite === undefined) throw new Error(`the suite must be one of: ${Object.keys(SUITES).join(", ")}`);

if (name === "full") {
  process.env.TEPUI_THOROUGH = "1";
  process.on("exit", () => {
    const results = openResults(ROOT);
    if (results !== undefined) process.stdout.write(summarize(filesByShard(), results.latest()));
  });
  if (args.includes("--status")) process.exit();
}

await prepare(name, suite.install);
const shards = name === "full" ? SHARD_NAMES.filter((shard) => args.includes(shard)) : [];
runVitest(
  suite.projects,
  args.filter((arg) => !shards.includes(arg)),
  shards.length > 0 ? shards : suite.selections,
);
