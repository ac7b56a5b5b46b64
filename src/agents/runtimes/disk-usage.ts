// Measures a directory's disk usage with du(1), without following symlinks or crossing file systems.
import { execFile } from "node:child_process";

/** Returns bytes. Ignores files that are deleted during the scan. */
export async function diskUsage(dir: string): Promise<number> {
  return (await du("-k", dir)) * 1024;
}

export function inodeUsage(dir: string): Promise<number> {
  return du("--inodes", dir);
}

function du(unit: string, dir: string): Promise<number> {
  return new Promise((resolve, reject) => {
    execFile("du", ["-sx", unit, "--", dir], (error, stdout) => {
      const total = Number.parseInt(stdout, 10);
      if (Number.isNaN(total)) reject(error ?? new Error(`du reported no size for ${dir}`));
      else resolve(total);
    });
  });
}
