// Fails if the generated reference pages do not match the code.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { generatedFiles, obsoleteFiles, REFERENCE_DIR } from "./main.ts";

const generated = await generatedFiles();
for (const name of [...Object.keys(generated), ...obsoleteFiles(generated)]) {
  const path = join(REFERENCE_DIR, name);
  if (existsSync(path) && readFileSync(path, "utf8") === generated[name]) continue;
  process.stderr.write(`docs/reference/${name} is out of date: run npm run docs\n`);
  process.exitCode = 1;
}
