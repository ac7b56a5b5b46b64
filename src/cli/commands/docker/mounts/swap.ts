// Puts a complete download in the place of the destination.
import { mkdirSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { lineageOf } from "../../../../contract/uploads/api.ts";
import { lstatIfPresent } from "../proxy/copies/scan.ts";

/** @param kept paths in the former directory that move on to the new one, unless that has a file or a symlink on their way */
export function swap(fresh: string, to: string, former: string, kept: readonly string[]): void {
  const hasFormer = lstatIfPresent(to) !== undefined;
  if (hasFormer) renameSync(to, former);
  try {
    renameSync(fresh, to);
  } catch (error) {
    if (hasFormer) renameSync(former, to);
    throw error;
  }
  for (const [at, rest] of kept.entries()) {
    const isBlocked = lineageOf(rest)
      .slice(0, -1)
      .some((parent) => lstatIfPresent(to + parent)?.isDirectory() === false);
    if (isBlocked || lstatIfPresent(former + rest) === undefined) continue;
    mkdirSync(dirname(to + rest), { recursive: true });
    if (lstatIfPresent(to + rest) !== undefined) renameSync(to + rest, join(dirname(fresh), `.unused-${at}`));
    renameSync(former + rest, to + rest);
  }
}
