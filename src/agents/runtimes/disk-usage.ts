// Measures a directory's disk usage with du(1), without following symlinks or crossing file systems.
import { attempt, BULK } from "../programs/run.ts";

/** Returns bytes. Ignores files that are deleted during the scan. */
export async function diskUsage(dir: string): Promise<number> {
  return (await du("-k", dir)) * 1024;
}

export function inodeUsage(dir: string): Promise<number> {
  return du("--inodes", dir);
}

async function du(unit: string, dir: string): Promise<number> {
  const { stdout, stderr } = await attempt(["du", "-sx", unit, "--", dir], BULK);
  const total = Number.parseInt(stdout, 10);
  if (Number.isNaN(total)) throw new Error(stderr.trim() || `du reported no size for ${dir}`);
  return total;
}
