// Hardened servers have the umask 027 or 077, but tasks of every user must reach the files that an agent creates for them.
import { chmod, mkdir, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";

const WRITABLE_BY_OTHERS = 0o022;
const SEARCHABLE_BY_OTHERS = 0o011;

/** The umask with which this process was started. Plain processes get it. */
export const INHERITED_UMASK = process.umask();

/** For a process that creates files for tasks. It must give each of its private files an explicit mode. */
export function relaxUmask(): void {
  process.umask(INHERITED_UMASK & WRITABLE_BY_OTHERS);
}

/** Like `mkdir -p`, but every user may pass through the new directories. Existing ones keep their modes. */
export async function makeSearchableDirectory(path: string): Promise<void> {
  const first = await mkdir(resolve(path), { recursive: true });
  if (first === undefined) return;
  for (let dir = resolve(path); dir.length >= first.length; dir = dirname(dir))
    await chmod(dir, (await stat(dir)).mode | SEARCHABLE_BY_OTHERS);
}
