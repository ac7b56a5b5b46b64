// Saves results in a directory per combination of product sources and machine.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus, release, totalmem } from "node:os";
import { basename, join } from "node:path";
import type { Outcome } from "./run.ts";

const RESULTS = ".bench";
/** The file that has the key of the result that was saved last. */
const LATEST = `${RESULTS}/latest`;
/** A change elsewhere, such as to the manual, a test or a benchmark, leaves saved results valid. */
const PRODUCT = ["src", "web", "bin", "package-lock.json"];

export interface Origin {
  /** A hash of the product's sources, including uncommitted changes, and of the machine. */
  readonly key: string;
  readonly commit: string;
  readonly isDirty: boolean;
  readonly date: string;
  readonly machine: string;
}

export interface SavedResult {
  readonly origin: Origin;
  readonly outcome: Outcome;
}

/** By benchmark. */
export type Results = ReadonlyMap<string, SavedResult>;

export function git(checkout: string, ...args: readonly string[]): string {
  return execFileSync("git", ["-C", checkout, ...args], { encoding: "utf8", stdio: "pipe" }).trim();
}

export function describeMachine(): string {
  const processor = `${availableParallelism()} cores (${cpus()[0]?.model.trim()})`;
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB of memory`;
  return `${processor}, ${memory}, Linux ${release().split(".", 2).join(".")}, Node ${process.versions.node}`;
}

export function currentOrigin(checkout: string, machine: string = describeMachine()): Origin {
  const hash = createHash("sha256").update(machine);
  const files = git(checkout, "ls-files", "-z", "--cached", "--others", "--exclude-standard", ...PRODUCT);
  for (const file of files.split("\0").filter(Boolean).sort())
    if (existsSync(join(checkout, file)))
      hash.update(`\0${file}\0`).update(readFileSync(join(checkout, file)));
  return {
    key: hash.digest("hex").slice(0, 16),
    commit: git(checkout, "rev-parse", "--short", "HEAD"),
    // An earlier run has rewritten the documentation.
    isDirty: git(checkout, "status", "--porcelain", "--", ".", ":!docs", ":!README.md") !== "",
    date: new Date().toISOString().slice(0, 10),
    machine,
  };
}

export function saveResult(checkout: string, name: string, result: SavedResult): void {
  const directory = join(checkout, RESULTS, result.origin.key);
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, `${name}.json`), JSON.stringify(result));
  writeFileSync(join(checkout, LATEST), result.origin.key);
}

/** The results that have the same sources and machine as the one that was saved last. */
export function loadResults(checkout: string): Results {
  if (!existsSync(join(checkout, LATEST))) return new Map();
  const directory = join(checkout, RESULTS, readFileSync(join(checkout, LATEST), "utf8"));
  const read = (file: string): SavedResult => JSON.parse(readFileSync(join(directory, file), "utf8"));
  return new Map(readdirSync(directory).map((file) => [basename(file, ".json"), read(file)]));
}
