// The error for a directory that another process has locked (dir-lock.ts).
import type { Holder } from "./lock-holder.ts";

export class FolderInUse extends Error {
  /** @param file the lock file, if the lock is not held by the kernel */
  constructor(folder: string, holder: Holder | null, file?: string) {
    const stale = file === undefined ? "" : `. If that process no longer exists, remove ${file}`;
    const who = holder === null ? "another process" : `process ${holder.pid} on ${holder.host}`;
    super(
      `${folder} is in use by ${who}${holder === null ? "" : `, since ${holder.since}`}. Stop that process first, or ` +
        `use a different directory; two processes must never write to the same one${stale}`,
    );
    this.name = "FolderInUse";
  }
}
