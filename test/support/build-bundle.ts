// Global setup for tests that start `tepui` processes. They run the bundle, as users do: it starts in a third of the time that the
// sources take.
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, globSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "../..");
/** Suites that run at the same time each need a directory of their own. */
const INSTALL_DIR = join(ROOT, "node_modules/.cache", process.env.TEPUI_TEST_BUNDLE ?? "tepui-installed");
const INPUTS = [
  "{src,web,bin}/**/*.*",
  "scripts/*.mjs",
  "{package,tsconfig}*.json",
  "clients/java/target/*.jar",
];

export function setup(): void {
  // Vitest calls this once for each project.
  if (process.env.TEPUI_TEST_LAUNCHER !== undefined) return;
  const stamp = join(INSTALL_DIR, ".inputs");
  const inputs = describeInputs();
  if (!existsSync(stamp) || readFileSync(stamp, "utf8") !== inputs) {
    build();
    writeFileSync(stamp, inputs);
  }
  process.env.TEPUI_TEST_LAUNCHER = join(INSTALL_DIR, "bin/tepui.mjs");
}

/** The bundle records its commit. */
function describeInputs(): string {
  const files = globSync(INPUTS, { cwd: ROOT }).sort();
  const commit = spawnSync("git", ["rev-parse", "HEAD"], { cwd: ROOT, encoding: "utf8" }).stdout;
  return [commit, ...files.map((file) => `${file} ${statSync(join(ROOT, file)).ctimeMs}`)].join("\n");
}

function build(): void {
  rmSync(INSTALL_DIR, { recursive: true, force: true });
  // Vitest sets NODE_ENV=test, which would select React's development build for the web UI.
  const env = { ...process.env, NODE_ENV: "production" };
  const args = [join(ROOT, "scripts/build.mjs"), join(INSTALL_DIR, "dist")];
  execFileSync(process.execPath, args, { env, stdio: "inherit" });
  for (const name of ["bin", "package.json"])
    cpSync(join(ROOT, name), join(INSTALL_DIR, name), { recursive: true });
}
