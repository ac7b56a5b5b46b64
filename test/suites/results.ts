// The result of each test file for the current state of the sources, so that `--resume` can skip the files that passed.
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

export interface FileResult {
  readonly path: string;
  readonly passed: boolean;
  readonly seconds: number;
}

/** Each suite, seed and git tree has its own file. The tree includes uncommitted changes and new files. */
export function resultsFile(root: string, suite: string, seed: number): string {
  return join(root, "node_modules/.cache/test-results", `${suite}-${seed}-${workingTree(root)}.jsonl`);
}

export function recordResult(file: string, result: FileResult): void {
  mkdirSync(dirname(file), { recursive: true });
  appendFileSync(file, `${JSON.stringify(result)}\n`);
}

/** Returns the test files that passed the last time that they ran. */
export function passedFiles(file: string): readonly string[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  const results = lines.map((line): FileResult => JSON.parse(line));
  const latest = new Map(results.map(({ path, passed }) => [path, passed]));
  return [...latest.keys()].filter((path) => latest.get(path)).sort();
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
