// The package's own version.
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** Reads package.json, which is two directories above this file both in the source tree and in the built package. */
export function packageVersion(): string {
  const parsed: unknown = JSON.parse(
    readFileSync(join(import.meta.dirname, "..", "..", "package.json"), "utf8"),
  );
  const version =
    typeof parsed === "object" && parsed !== null && "version" in parsed ? parsed.version : undefined;
  return typeof version === "string" ? version : "unknown";
}
