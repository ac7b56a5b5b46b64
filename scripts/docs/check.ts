// Fails if the generated reference pages do not match the code.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { generatedFiles, REFERENCE_DIR } from "./main.ts";

for (const [name, content] of Object.entries(await generatedFiles())) {
  if (readFileSync(join(REFERENCE_DIR, name), "utf8") === content) continue;
  process.stderr.write(`docs/reference/${name} is out of date: run npm run docs\n`);
  process.exitCode = 1;
}
