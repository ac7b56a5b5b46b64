// Builds packages/sdk/dist: the standalone SDK, for programs that do not need the master. Run by `npm pack` in that
// directory.
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { bundle, writeLicenses, writeTypes } from "./bundling.mjs";

const SDK = "frameworks/sdk/index";
const root = join(import.meta.dirname, "..");
const dir = join(root, "packages", "sdk");
const dist = join(dir, "dist");

rmSync(dist, { recursive: true, force: true });
writeTypes([SDK], dist);
writeLicenses(await bundle([SDK], dist), dist);
for (const name of ["LICENSE", "NOTICE"]) cpSync(join(root, name), join(dir, name));
