// Runs the tests that need root: `npm run test:system`, `test:docker`, `test:kubernetes`, `test:main` and `test:full`. The first
// argument is the suite, and the others go to vitest: `npm run test:system -- web-ui`. As root on Debian it first installs the
// programs that the suite needs, unless TEPUI_TEST_NO_INSTALL=1; elsewhere it lists the missing ones.
// With `--resume` it skips the files that have passed on the same sources. The suite `full` also takes names of shards, and
// `--status`, which only prints their results.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { ensureBuildKit, ensureDocker } from "../test/docker/programs.ts";
import { latestResults, passedFiles, resultsFile } from "../test/suites/results.ts";
import { filesByShard, SHARD_NAMES } from "../test/suites/shards.ts";
import { summarize } from "../test/suites/summary.ts";
import { CHECKOUT } from "../test/support/old-version.ts";
import {
  ensureKubernetes,
  ensureMetricsServer,
  ensureNewRestic,
  ensurePrograms,
  ensureRclone,
  ensureTraefik,
} from "../test/support/programs.ts";
import { SEED } from "../test/support/seeded.ts";
import { ensureCeph } from "../test/system/volumes/ceph/programs.ts";
import { runVitest } from "./vitest.ts";

const RESUME = "--resume";

const CONTAINER_PROGRAMS = [
  "containerd",
  "runc",
  "busybox",
  "docker-registry",
  "curl",
  "ip",
  "nft",
  "conntrack",
  "iptables",
  "rsync",
  "/usr/lib/cni/bridge",
] as const;

const KUBERNETES_PROGRAMS = [...CONTAINER_PROGRAMS, "etcd", "/usr/bin/chromium"] as const;

const PROGRAMS = [
  ...KUBERNETES_PROGRAMS,
  "wg",
  "wireguard-go",
  "tinyproxy",
  "redis-server",
  "restic",
  "dig",
  "openssl",
  "mkfs.ext4",
  "mkfs.xfs",
  "btrfs",
  "bzip2",
  "xz",
  "getfacl",
  "getfattr",
  "systemd-analyze",
  "prometheus",
  "nginx",
  "pg_ctlcluster",
  "/usr/bin/chromium-headless-shell",
  "/usr/lib/python3/dist-packages/marathon",
  "mvn",
  "javac",
] as const;

async function installFromConda(): Promise<void> {
  await ensureKubernetes();
  await ensureTraefik();
  await ensureRclone();
  await ensureNewRestic();
}

/** Files that run at the same time would install a missing program into the same directory. */
async function installAll(): Promise<void> {
  // apt and micromamba each allow one installation at a time.
  await Promise.all([ensurePrograms(PROGRAMS), installFromConda()]);
  await ensureDocker();
  await ensureCeph();
}

interface Suite {
  readonly projects: readonly string[];
  /** By default, all files of the projects run. */
  readonly selections?: readonly string[];
  install(): Promise<unknown>;
}

const SUITES: Readonly<Record<string, Suite>> = {
  system: { projects: ["system*"], install: installAll },
  docker: { projects: ["docker"], install: () => ensureDocker().then(ensureBuildKit) },
  kubernetes: {
    projects: ["kubernetes"],
    install: () =>
      Promise.all([ensurePrograms(KUBERNETES_PROGRAMS), installFromConda(), ensureMetricsServer()]),
  },
  main: { projects: ["*"], selections: ["main"], install: installAll },
  full: {
    projects: ["*"],
    selections: SHARD_NAMES,
    install: () => installAll().then(ensureBuildKit).then(ensureMetricsServer),
  },
};

const [name = "", ...args] = process.argv.slice(2);
const suite = SUITES[name];
if (suite === undefined) throw new Error(`the suite must be one of: ${Object.keys(SUITES).join(", ")}`);

// A copy of the sources without git has no tree to record results for.
const results = existsSync(join(CHECKOUT, ".git")) ? resultsFile(CHECKOUT, name, SEED) : undefined;
if (name === "full" && results !== undefined)
  process.on("exit", () => process.stdout.write(summarize(filesByShard(), latestResults(results))));
if (name === "full" && args.includes("--status")) process.exit();

if (process.env.TEPUI_TEST_NO_INSTALL !== "1")
  await suite.install().catch((error: Error) => {
    process.stderr.write(`Cannot run the ${name} tests: ${error.message}\n`);
    process.exit(1);
  });
if (process.getuid?.() !== 0)
  process.stderr.write("Warning: not running as root. Tests that need root will fail.\n");

if (results !== undefined) process.env.TEPUI_TEST_RESULTS = results;
if (results !== undefined && args.includes(RESUME)) {
  const passed = passedFiles(results);
  process.stdout.write(`Skipping ${passed.length} files that passed on these sources.\n`);
  process.env.TEPUI_TEST_RESUME = "1";
}
if (name === "full") process.env.TEPUI_THOROUGH = "1";
const shards = name === "full" ? SHARD_NAMES.filter((shard) => args.includes(shard)) : [];
runVitest(
  suite.projects,
  args.filter((arg) => arg !== RESUME && !shards.includes(arg)),
  shards.length > 0 ? shards : suite.selections,
);
