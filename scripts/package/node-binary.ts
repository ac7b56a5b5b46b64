// Downloads the Node that the packages contain. Everything else in them is independent of the architecture.
import { join } from "node:path";
import { MANIFEST, run } from "./project.ts";

/** Node's name for each of Debian's. */
export const ARCHITECTURES = { amd64: "x64", arm64: "arm64" } as const;

export type Architecture = keyof typeof ARCHITECTURES;

/**
 * @param work a temporary directory
 * @returns a directory that contains `bin/node` and `LICENSE`
 */
export function nodeDistribution(architecture: Architecture, work: string): string {
  const name = `node-linux-${ARCHITECTURES[architecture]}`;
  const version = MANIFEST.config.node;
  // `npm install` refuses a package for another architecture.
  run("npm", ["pack", "--loglevel=error", "--pack-destination", work, `${name}@${version}`]);
  run("tar", ["-xzf", join(work, `${name}-${version}.tgz`), "-C", work]);
  return join(work, "package");
}
