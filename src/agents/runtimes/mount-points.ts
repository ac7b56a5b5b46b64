// Lists the host's mount points from /proc/self/mountinfo.
import { readFile, realpath } from "node:fs/promises";

export async function readMountPoints(): Promise<ReadonlySet<string>> {
  return mountPoints(await readFile("/proc/self/mountinfo", "utf8"));
}

export async function isMountPoint(path: string): Promise<boolean> {
  return (await readMountPoints()).has(path);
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

export interface MountEntry {
  readonly point: string;
  readonly type: string;
  /** Identifies the file system, which may have several mounts. */
  readonly device: string;
  /** For example, the path of a block device. */
  readonly source: string;
  readonly isReadOnly: boolean;
}

export function mountPoints(mountinfo: string): ReadonlySet<string> {
  return new Set(mountEntries(mountinfo).map(({ point }) => point));
}

/** See proc_pid_mountinfo(5). Whitespace in a mount point is escaped in octal. */
export function mountEntries(mountinfo: string): readonly MountEntry[] {
  return mountinfo
    .split("\n")
    .filter(Boolean)
    .map((line) => {
      const [, , device = "", , point = "", options = "", ...rest] = line.split(" ");
      return {
        point: unescapeOctal(point),
        type: rest[rest.indexOf("-") + 1] ?? "",
        device,
        source: rest[rest.indexOf("-") + 2] ?? "",
        isReadOnly: options.split(",").includes("ro"),
      };
    });
}

export function unescapeOctal(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_match, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
