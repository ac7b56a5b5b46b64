// Builds the web UI.
import { join } from "node:path";
import { build } from "vite";

/** @param dir absolute path of the output directory, which is emptied first */
export async function buildUi(dir) {
  // Vite respects an inherited NODE_ENV. React's development build is twice as large and contains this machine's paths.
  process.env.NODE_ENV = "production";
  await build({
    configFile: join(import.meta.dirname, "..", "web", "vite.config.mjs"),
    build: { outDir: dir },
  });
}
