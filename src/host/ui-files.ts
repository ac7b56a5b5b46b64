// Serves the web UI's static files: from the package, or from the build that `npm ci` makes in a checkout.
import { readFile } from "node:fs/promises";
import { extname, join, normalize } from "node:path";
import type { UiFile, UiFiles } from "../api/types.ts";

const SEARCH_DIRS = [
  join(import.meta.dirname, "..", "ui"),
  join(import.meta.dirname, "..", "..", "node_modules", ".cache", "tepui-ui"),
];
/** Matches the paths of the build's output files. */
const ASSET_PATH = /^\/+(?:assets\/)?[^/]+\.\w+$/;
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

export function uiFiles(): UiFiles {
  const cache = new Map<string, Promise<UiFile | null>>();
  return (path) => {
    // Any other path is a client-side route, even if it ends like a file name, as task names can.
    const name = ASSET_PATH.test(path) ? normalize(path).replace(/^\/+/, "") : "index.html";
    const type = CONTENT_TYPES[extname(name)];
    if (type === undefined || name.startsWith("..")) return Promise.resolve(null);
    const found = cache.get(name) ?? read(name, type);
    // Missing files are not cached, which bounds the cache.
    found.then((file) => (file === null ? cache.delete(name) : cache.set(name, found)));
    return found;
  };
}

async function read(name: string, type: string): Promise<UiFile | null> {
  for (const dir of SEARCH_DIRS) {
    const bytes = await readFile(join(dir, name)).catch(() => null);
    if (bytes !== null) return { type, bytes, isImmutable: name !== "index.html" };
  }
  return null;
}
