// Lists the host's mount points from /proc/self/mountinfo.
import { readFile, realpath } from "node:fs/promises";

export async function isMountPoint(path: string): Promise<boolean> {
  return mountPoints(await readFile("/proc/self/mountinfo", "utf8")).has(path);
}

/** Call it before a recursive removal: rm does not follow symlinks, but it would descend into a mounted volume. */
export async function rejectIfMounted(
  dir: string,
  mounts: ReadonlySet<string>,
  what = "the sandbox",
): Promise<void> {
  const prefix = `${await realpath(dir).catch(() => dir)}/`;
  const mount = [...mounts].find((path) => path.startsWith(prefix));
  if (mount !== undefined) throw new Error(`cannot remove ${what} while ${mount} is mounted`);
}

/** The mount point is the fifth field, with whitespace escaped in octal. */
export function mountPoints(mountinfo: string): ReadonlySet<string> {
  const fields = mountinfo.split("\n").map((line) => line.split(" ")[4] ?? "");
  return new Set(
    fields.map((field) => field.replace(/\\([0-7]{3})/g, (_match, octal: string) => byteOf(octal))),
  );
}

function byteOf(octal: string): string {
  return String.fromCharCode(Number.parseInt(octal, 8));
}
