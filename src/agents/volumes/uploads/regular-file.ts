// Opens a file that a task may have replaced with a symlink, a FIFO or a device.
import { closeSync, constants, fstatSync, openSync, type Stats } from "node:fs";
import { unless } from "../../expected-errors.ts";
import { O_PATH } from "../../files/file-tree.ts";
import { pathOfFd } from "./cursor.ts";

/** `use` gets a path of the inode itself. @returns undefined unless the entry is a regular file */
export async function withRegularFile<T>(
  hostPath: string | undefined,
  use: (path: string, stats: Stats) => T | Promise<T>,
): Promise<T | undefined> {
  if (hostPath === undefined) return undefined;
  const fd = unless(["ENOENT"], () => openSync(hostPath, O_PATH | constants.O_NOFOLLOW));
  if (fd === undefined) return undefined;
  try {
    const stats = fstatSync(fd);
    return stats.isFile() ? await use(pathOfFd(fd), stats) : undefined;
  } finally {
    closeSync(fd);
  }
}
