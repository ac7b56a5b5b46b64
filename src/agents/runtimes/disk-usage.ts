// Measures a directory's disk usage with du(1), without following symlinks or crossing file systems.
import { execFile } from "node:child_process";

/** Returns bytes. Ignores files that are deleted during the scan. */
export function diskUsage(dir: string): Promise<number> {
  return new Promise((resolve, reject) => {
    execFile("du", ["-skx", "--", dir], (error, stdout) => {
      const kibibytes = Number.parseInt(stdout, 10);
      if (Number.isNaN(kibibytes)) reject(error ?? new Error(`du reported no size for ${dir}`));
      else resolve(kibibytes * 1024);
    });
  });
}
