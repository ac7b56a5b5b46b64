// Derives a valid npm package name.
import { builtinModules } from "node:module";

const LENGTH_MAX = 214;
const RESERVED = new Set([...builtinModules, "node_modules", "favicon.ico"]);

/** Stays as close to the directory name as possible: `My Framework!` becomes `my-framework`. */
export function packageNameOf(folder) {
  const plain = folder
    .normalize("NFKD")
    .toLowerCase()
    .replace(/\p{Mark}/gu, "")
    .replace(/[^a-z0-9._-]+/g, "-")
    .slice(0, LENGTH_MAX)
    .replace(/^[._-]+|[._-]+$/g, "");
  if (plain === "") return "my-framework";
  return RESERVED.has(plain) ? `my-${plain.replace(/[._]/g, "-")}` : plain;
}
