// `npm run docs`: regenerates the reference pages.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { currentPage, pageWithLimits } from "../limits-table.ts";
import { cliReference } from "./cli-reference.ts";
import { httpReference } from "./http/http-reference.ts";
import { openApiJson } from "./http/openapi.ts";
import { servers } from "./http/servers.ts";
import { BODIES_FILE } from "./http/type-schemas.ts";
import { createProgram, ROOT } from "./program.ts";
import { ENTRY_POINTS, sdkReference } from "./sdk-reference.ts";

export const REFERENCE_DIR = join(ROOT, "docs", "reference");

/** Maps each fully generated file to its content. */
export async function generatedFiles(): Promise<Readonly<Record<string, string>>> {
  const program = createProgram([BODIES_FILE, ...Object.values(ENTRY_POINTS)]);
  return {
    "cli.md": await cliReference(),
    "http-api.md": httpReference(servers()),
    "openapi.json": openApiJson(servers(), program),
    "sdk.md": sdkReference(program),
  };
}

if (import.meta.main) {
  for (const [name, content] of Object.entries(await generatedFiles()))
    writeFileSync(join(REFERENCE_DIR, name), content);
  writeFileSync(join(REFERENCE_DIR, "limits.md"), await pageWithLimits(currentPage()));
}
