// The result of each test file for the current state of the sources, so that `--resume` can skip the files that passed.

import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { CACHE } from "../support/cache.ts";

export interface FileResult {
  readonly path: string;
  readonly passed: boolean;
  readonly seconds: number;
  /** How many of its tests passed. */
  readonly tests?: number;
}

/** Each suite, seed and git tree has its own file. The tree includes uncommitted changes and new files. */
export function resultsFile(root: string, suite: string, seed: number, cache = CACHE): string {
  return join(cache, "results", `${suite}-${seed}-${workingTree(root)}.jsonl`);
}

export function recordResult(file: string, result: FileResult): void {
  mkdirSync(dirname(file), { recursive: true });
  appendFileSync(file, `${JSON.stringify(result)}\n`);
}

/** Returns the result of each test file's last run. */
export function latestResults(file: string): ReadonlyMap<string, FileResult> {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  return new Map(lines.map((line): FileResult => JSON.parse(line)).map((result) => [result.path, result]));
}

export function passedFiles(file: string): readonly string[] {
  return [...latestResults(file).values()].flatMap(({ path, passed }) => (passed ? path : [])).sort();
}

function workingTree(root: string): string {
  const directory = mkdtempSync(join(tmpdir(), "tepui-index-"));
  const env = { ...process.env, GIT_INDEX_FILE: join(directory, "index") };
  const git = (...args: string[]) => execFileSync("git", args, { cwd: root, env, encoding: "utf8" });
  try {
    // A run may rewrite the durations.
    git("add", "--all", "--", ".", ":!test/suites/durations.json");
    return git("write-tree").trim();
  } finally {
    rmSync(directory, { recursive: true });
  }
}
