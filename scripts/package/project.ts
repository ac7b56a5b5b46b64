// The checkout that is packaged, and helpers that the build steps share.
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

export const ROOT = join(import.meta.dirname, "..", "..");

export const MANIFEST: {
  readonly version: string;
  readonly description: string;
  readonly config: { readonly node: string };
} = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));

/** Runs a program in the checkout and shows its output. @throws Error if it fails */
export function run(program: string, args: readonly string[]): void {
  execFileSync(program, args, { cwd: ROOT, stdio: "inherit" });
}

export function write(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode });
}
