// Reads and writes the regression seeds in simulations/seeds, which seeds.test.ts runs.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Report } from "./run.ts";

const DIR = join(import.meta.dirname, "..", "seeds");

export interface SeedFile {
  readonly seed: string;
  readonly ticks: number;
  /** The commit at which it failed. */
  readonly commit: string;
  readonly checker: string;
  readonly message: string;
  /** The root cause, if known. */
  readonly cause?: string;
}

/** @returns the path of the file */
export function saveSeed({ seed, ticks, failure }: Report, commit: string): string {
  const { checker = "", message = "" } = failure ?? {};
  const file: SeedFile = { seed, ticks, commit, checker, message };
  mkdirSync(DIR, { recursive: true });
  const path = join(DIR, `${seed.replaceAll(/[^\w-]/g, "_")}.json`);
  writeFileSync(path, `${JSON.stringify(file, null, 2)}\n`);
  return path;
}

export function loadSeeds(): readonly SeedFile[] {
  const names = readdirSync(DIR).filter((name) => name.endsWith(".json"));
  return names.sort().map((name) => JSON.parse(readFileSync(join(DIR, name), "utf8")) as SeedFile);
}
