// `npm test`: installs what the tests need from Debian, then runs them. Arguments go to vitest:
// `npm test -- test/unit/raft`. Nothing is installed if no test with real processes is among those, or with
// TEPUI_TEST_NO_INSTALL=1.
import { spawnSync } from "node:child_process";
import { cpSync, globSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ensurePrograms } from "../test/support/programs.ts";
import { runSteps } from "./steps.ts";

const PROGRAMS = [
  "containerd",
  "runc",
  "busybox",
  "docker-registry",
  "redis-server",
  "curl",
  "dig",
  "openssl",
  "ip",
  "nft",
  "iptables",
  "/usr/lib/cni/bridge",
  "bzip2",
  "xz",
  "prometheus",
  "/usr/bin/chromium",
  "/usr/lib/python3/dist-packages/marathon",
  "mvn",
  "javac",
] as const;
const root = join(import.meta.dirname, "..");
const INSTALLED = join(root, "node_modules/.cache/tepui-installed");

/** As vitest chooses: files whose path holds one of the words. */
function withRealProcesses(words: readonly string[]): boolean {
  if (/--project[= ]unit\b/.test(words.join(" "))) return false;
  const named = words.filter((word) => !word.startsWith("-"));
  const files = globSync("test/{e2e,conformance}/**/*.test.ts", { cwd: root });
  return named.length === 0 || files.some((file) => named.some((word) => join(root, file).includes(word)));
}

/** Real processes run as they do for users, from a bundle: they start in a third of the time. */
function makeInstalled(): void {
  rmSync(INSTALLED, { recursive: true, force: true });
  const words = [join(root, "scripts/build.mjs"), join(INSTALLED, "dist")];
  const { status } = spawnSync(process.execPath, words, { stdio: "inherit" });
  if (status !== 0) process.exit(1);
  process.env.TEPUI_TEST_LAUNCHER = join(INSTALLED, "bin/tepui.mjs");
  for (const name of ["bin", "package.json"])
    cpSync(join(root, name), join(INSTALLED, name), { recursive: true });
}

const words = process.argv.slice(2);
if (process.env.TEPUI_TEST_NO_INSTALL !== "1" && withRealProcesses(words)) await ensurePrograms(PROGRAMS);
if (withRealProcesses(words)) makeInstalled();
runSteps([{ name: "tests", words: ["vitest", "run", ...words] }]);
