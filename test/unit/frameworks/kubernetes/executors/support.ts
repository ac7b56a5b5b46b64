// Temporary directories for the executors' tests.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";

export function temporaryDir(): string {
  const dir = mkdtempSync(join(tmpdir(), "tepui-executor-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
