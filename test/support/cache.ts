// The directory in which tests keep programs, images, built releases and their results. It is outside the checkout, so that
// it survives `npm ci` and serves every clone. Any part of it may be deleted while no test runs.
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import { withLock } from "./locks.ts";

/** Tests that run as root start programs as other users, who cannot read root's home directory. */
const BASE =
  process.getuid?.() === 0 ? "/var/cache" : (process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"));
export const CACHE = process.env.TEPUI_TEST_CACHE ?? join(BASE, "tepui-tests");

/** @param inputs everything that determines the directory's contents, such as versions */
export function cacheDirectory(name: string, inputs: readonly unknown[]): string {
  return join(
    CACHE,
    `${name}-${createHash("sha256").update(JSON.stringify(inputs)).digest("hex").slice(0, 12)}`,
  );
}

/** Returns a directory that `fill` has filled for these inputs. Concurrent callers wait for the first one. */
export async function cached(
  name: string,
  inputs: readonly unknown[],
  fill: (directory: string) => Promise<unknown>,
): Promise<string> {
  const directory = cacheDirectory(name, inputs);
  const marker = join(directory, ".complete");
  await withLock(directory, async () => {
    if (existsSync(marker)) return;
    await rm(directory, { recursive: true, force: true });
    await mkdir(directory, { recursive: true });
    await fill(directory);
    await writeFile(marker, "");
  });
  return directory;
}
