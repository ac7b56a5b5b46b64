// Generates mutants with Stryker's instrumenter, which compiles all of them into the sources behind a global switch.
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { installOnce } from "../support/programs.ts";
import { ROOT } from "./sandbox.ts";
import { TARGETS } from "./targets.ts";

const PACKAGE = "@stryker-mutator/instrumenter";
const VERSION = "10.1.1";

export interface Mutant {
  /** It stays the same when other lines of the file change. */
  readonly id: string;
  /** The value of Stryker's switch. */
  readonly switch: string;
  readonly file: string;
  readonly line: number;
  readonly original: string;
  readonly replacement: string;
}

interface Instrumented {
  readonly files: readonly { readonly name: string; readonly content: string }[];
  readonly mutants: readonly {
    readonly id: string;
    readonly fileName: string;
    readonly replacement: string;
    /** Lines and columns start at 0. */
    readonly location: Record<"start" | "end", { readonly line: number; readonly column: number }>;
  }[];
}

export async function generateMutants() {
  const names = globSync(TARGETS, { cwd: ROOT }).sort();
  const files = names.map((name) => ({
    name,
    content: readFileSync(join(ROOT, name), "utf8"),
    mutate: true,
  }));
  const options = { plugins: null, excludedMutations: [], ignorers: [] };
  const result: Instrumented = await (await loadInstrumenter()).instrument(files, options);
  const linesOf = new Map(files.map(({ name, content }) => [name, content.split("\n")]));
  const counts = new Map<string, number>();
  const mutants = result.mutants.map(({ id, fileName: file, replacement, location }): Mutant => {
    const { start, end } = location;
    const lines = linesOf.get(file)?.slice(start.line, end.line + 1) ?? [];
    const original = [...lines.slice(0, -1), lines.at(-1)?.slice(0, end.column)]
      .join("\n")
      .slice(start.column);
    const key = [file, lines[0]?.trim(), original, replacement].join("\0");
    counts.set(key, (counts.get(key) ?? 0) + 1);
    const stableId = hash("sha1", `${key}${counts.get(key)}`).slice(0, 10);
    return { id: stableId, switch: id, file, line: start.line + 1, original, replacement };
  });
  return { mutants, sources: new Map(result.files.map(({ name, content }) => [name, content])) };
}

async function loadInstrumenter() {
  const directory = await installOnce(`stryker-${VERSION}`, async (to) =>
    execFileSync("npm", ["install", "--silent", "--ignore-scripts", "--prefix", to, `${PACKAGE}@${VERSION}`]),
  );
  const { Instrumenter } = await import(createRequire(`${directory}/`).resolve(PACKAGE));
  const ignore = () => false;
  return new Instrumenter({ debug: ignore, info: ignore, warn: ignore, isDebugEnabled: ignore });
}
