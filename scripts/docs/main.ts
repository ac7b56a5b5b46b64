// `npm run docs`: regenerates the reference pages.
import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { currentPage, pageWithLimits } from "../limits-table.ts";
import { cliReference } from "./cli-reference.ts";
import { httpReference } from "./http/http-reference.ts";
import { openApiJson } from "./http/openapi.ts";
import { DECLARING_FILES, servers } from "./http/servers.ts";
import { BODIES_FILE, Schemas } from "./http/type-schemas.ts";
import type { Pages } from "./markdown.ts";
import { createProgram, ROOT } from "./program.ts";
import { ENTRY_POINTS, sdkReference } from "./sdk-reference.ts";

export const REFERENCE_DIR = join(ROOT, "docs", "reference");

/** Maps each fully generated file to its content. */
export async function generatedFiles(): Promise<Pages> {
  const program = createProgram([BODIES_FILE, ...DECLARING_FILES, ...Object.values(ENTRY_POINTS)]);
  const schemas = new Schemas(program);
  const all = servers(schemas);
  return {
    ...(await cliReference()),
    "http-api.md": httpReference(all),
    "openapi.json": openApiJson(all, schemas),
    ...sdkReference(program),
  };
}

/** Returns the pages of subjects that no longer exist. */
export function obsoleteFiles(generated: Pages): readonly string[] {
  return globSync("{cli,sdk}/*.md", { cwd: REFERENCE_DIR }).filter((name) => !(name in generated));
}

if (import.meta.main) {
  const generated = await generatedFiles();
  for (const name of obsoleteFiles(generated)) rmSync(join(REFERENCE_DIR, name));
  for (const [name, content] of Object.entries(generated)) {
    mkdirSync(join(REFERENCE_DIR, dirname(name)), { recursive: true });
    writeFileSync(join(REFERENCE_DIR, name), content);
  }
  writeFileSync(join(REFERENCE_DIR, "limits.md"), await pageWithLimits(currentPage()));
}
