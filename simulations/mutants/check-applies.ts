// Checks that a mutant still applies: each of its texts occurs exactly once, and the result parses as TypeScript.
import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { join } from "node:path";
import { applyEdits, type Mutant } from "./mutant.ts";

const root = join(import.meta.dirname, "..", "..");

/** @throws Error if a text is missing or the result is not valid TypeScript */
export function checkApplies({ edits }: Mutant): void {
  for (const file of new Set(edits.map((edit) => edit.file))) {
    const text = readFileSync(join(root, file), "utf8");
    stripTypeScriptTypes(applyEdits(file, text, edits));
  }
}
