// Describes host devices in the format of the OCI runtime spec.
import type { BigIntStats } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { DeviceMapping } from "../../../../contract/container-options/types.ts";
import { RuntimeFailure } from "../../../runtime.ts";

export interface OciDevice {
  /** The path in the container. */
  readonly path: string;
  readonly type: "b" | "c";
  readonly major: number;
  readonly minor: number;
  readonly fileMode: number;
  readonly uid: number;
  readonly gid: number;
  /** A subset of `rwm`. */
  readonly access: string;
}

/**
 * Returns the device at `source`, or all devices under it if it is a directory.
 * @throws RuntimeFailure if it is missing or not a device
 */
export async function devicesAt({ source, target, access }: DeviceMapping): Promise<readonly OciDevice[]> {
  const found = await stat(source, { bigint: true }).catch(() => undefined);
  if (found === undefined) {
    throw new RuntimeFailure("launch-failed", `the device ${source} does not exist on this agent`);
  }
  if (found.isDirectory()) return await devicesBelow(source, target, access);
  const device = deviceOf(found, target, access);
  if (device === undefined) throw new RuntimeFailure("launch-failed", `${source} is not a device`);
  return [device];
}

/** Directories in /dev that are private to each container. */
const PRIVATE_DIRS: ReadonlySet<string> = new Set(["/dev/pts", "/dev/shm", "/dev/mqueue", "/dev/fd"]);

async function devicesBelow(dir: string, target: string, access: string): Promise<readonly OciDevice[]> {
  const names = await readdir(dir).catch(() => []);
  const found = await Promise.all(
    names.map(async (name) => {
      const path = join(dir, name);
      const stats = PRIVATE_DIRS.has(path)
        ? undefined
        : await stat(path, { bigint: true }).catch(() => undefined);
      if (stats?.isDirectory()) return await devicesBelow(path, join(target, name), access);
      const device = stats === undefined ? undefined : deviceOf(stats, join(target, name), access);
      return device === undefined ? [] : [device];
    }),
  );
  return found.flat();
}

/** All host devices except those that are private to each container. */
export async function allDevices(): Promise<readonly OciDevice[]> {
  const devices = await devicesBelow("/dev", "/dev", "rwm");
  return devices.filter(({ path }) => path !== "/dev/console" && path !== "/dev/ptmx");
}

function deviceOf(stats: BigIntStats, path: string, access: string): OciDevice | undefined {
  const type = stats.isCharacterDevice() ? "c" : stats.isBlockDevice() ? "b" : undefined;
  if (type === undefined) return undefined;
  const { major, minor } = deviceNumbers(stats.rdev);
  const owner = { uid: Number(stats.uid), gid: Number(stats.gid) };
  return { path, type, major, minor, fileMode: Number(stats.mode & 0o777n), ...owner, access };
}

/** Decodes a dev_t. See makedev(3). */
export function deviceNumbers(packed: bigint): { readonly major: number; readonly minor: number } {
  return {
    major: Number(((packed >> 8n) & 0xfffn) | ((packed >> 32n) & ~0xfffn)),
    minor: Number((packed & 0xffn) | ((packed >> 12n) & ~0xffn)),
  };
}
