// The package's own version and commit.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Two directories above this file, both in the source tree and in the built package. */
const ROOT = join(import.meta.dirname, "..", "..");
/** The build writes this file. */
const COMMIT_FILE = join(import.meta.dirname, "..", "COMMIT");
const COMMIT_DIGITS = 8;

export function packageVersion(): string {
  const parsed: unknown = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const version =
    typeof parsed === "object" && parsed !== null && "version" in parsed ? parsed.version : undefined;
  return typeof version === "string" ? version : "unknown";
}

/**
 * The version with the commit as build metadata, such as `0.13.0+1a2b3c4d`. A daemon reads it at its start, because an
 * upgrade replaces the files.
 */
export function buildVersion(): string {
  const commit = existsSync(COMMIT_FILE) ? readFileSync(COMMIT_FILE, "utf8") : cachedCheckoutCommit();
  return commit === "" ? packageVersion() : `${packageVersion()}+${commit.slice(0, COMMIT_DIGITS)}`;
}

let knownCheckoutCommit: string | undefined;

/** Starting git blocks a large process for tens of milliseconds. */
function cachedCheckoutCommit(): string {
  knownCheckoutCommit ??= checkoutCommit();
  return knownCheckoutCommit;
}

function checkoutCommit(): string {
  if (!existsSync(join(ROOT, ".git"))) return "";
  // Every command loads this module, and few need child processes.
  const { spawnSync } = process.getBuiltinModule("node:child_process");
  const { status, stdout } = spawnSync("git", ["-C", ROOT, "rev-parse", "HEAD"], { encoding: "utf8" });
  return status === 0 ? stdout : "";
}
