// Keeps slow results between runs.
import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./sandbox.ts";

const CACHE = join(ROOT, "node_modules/.cache/mutants");

export async function cachedJson<T>(key: string, compute: () => Promise<T>, reuses = true): Promise<T> {
  const path = join(CACHE, hash("sha1", key));
  if (reuses && existsSync(path)) return JSON.parse(readFileSync(path, "utf8"));
  const value = await compute();
  mkdirSync(CACHE, { recursive: true });
  writeFileSync(path, JSON.stringify(value));
  return value;
}
