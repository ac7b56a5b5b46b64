// The npm `prepare` script. After `npm ci` in a checkout, it builds only the web UI. For an install from a git URL, the
// only case in which npm sets npm_package_resolved, it runs the full build.
import { existsSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dirname, "..");
if (process.env.npm_package_resolved === undefined) {
  const { buildUi } = await import("./build-ui.mjs");
  await buildUi(join(root, "node_modules", ".cache", "tepui-ui"));
} else if (!existsSync(join(root, "dist"))) await import("./build.mjs");
