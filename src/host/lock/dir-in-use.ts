// The error for a directory that another process has locked (dir-lock.ts).
import type { LockHolder } from "./lock-holder.ts";

export class DirInUse extends Error {
  /** @param file the lock file, if the lock is not held by the kernel */
  constructor(dir: string, holder: LockHolder | null, file?: string) {
    const stale = file === undefined ? "" : `. If that process no longer exists, remove ${file}`;
    const owner = holder === null ? "another process" : `process ${holder.pid} on ${holder.host}`;
    super(
      `${dir} is in use by ${owner}${holder === null ? "" : `, since ${holder.since}`}. Stop that process first, or ` +
        `use a different directory; two processes must never write to the same one${stale}`,
    );
    this.name = "DirInUse";
  }
}
