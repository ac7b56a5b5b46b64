// Global setup for tests that start `tepui` processes. They run the bundle, as users do: it starts in a third of the time that the
// sources take.
import { execFileSync } from "node:child_process";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "../..");
/** Suites that run at the same time each need a directory of their own. */
const INSTALL_DIR = join(ROOT, "node_modules/.cache", process.env.TEPUI_TEST_BUNDLE ?? "tepui-installed");

export function setup(): void {
  // Vitest calls this once for each project.
  if (process.env.TEPUI_TEST_LAUNCHER !== undefined) return;
  rmSync(INSTALL_DIR, { recursive: true, force: true });
  // Vitest sets NODE_ENV=test, which would select React's development build for the web UI.
  const env = { ...process.env, NODE_ENV: "production" };
  const args = [join(ROOT, "scripts/build.mjs"), join(INSTALL_DIR, "dist")];
  execFileSync(process.execPath, args, { env, stdio: "inherit" });
  for (const name of ["bin", "package.json"])
    cpSync(join(ROOT, name), join(INSTALL_DIR, name), { recursive: true });
  process.env.TEPUI_TEST_LAUNCHER = join(INSTALL_DIR, "bin/tepui.mjs");
}
