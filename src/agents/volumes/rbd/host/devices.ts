// Attaches images with the kernel's client. The kernel is the only record of them: see its Documentation/ABI/testing/sysfs-bus-rbd.

import { readdir, readFile, readlink } from "node:fs/promises";
import { release } from "node:os";
import { basename } from "node:path";
import { type CephAccess, protocolOf } from "../../../../kernel/volumes/rbd.ts";
import { orElse } from "../../../expected-errors.ts";
import type { BlockImage, BlockStorage } from "../block-storage.ts";
import type { Commands } from "./commands.ts";
import { specOf } from "./images.ts";
import { CEPH_RESPONSE_SECONDS_MAX } from "./limits.ts";

export const RBD_DEVICES = "/sys/bus/rbd/devices";
const SECTORS_PER_MB = 2048;

export interface Device {
  readonly path: string;
  /** `major:minor` */
  readonly number: string;
  /** In `RBD_DEVICES`. */
  readonly id: string;
  readonly address: string;
  readonly sizeMb: number;
  /** The prefix of the paths in /sys. It is empty except in tests. */
  readonly root: string;
}

export function deviceSteps(commands: Commands) {
  return {
    async attach(access, image) {
      await commands.run(["rbd", "device", "map", `--options=${mapOptions(access)}`, "--", specOf(image)], {
        access,
      });
      return (await onlyDeviceOf(image)).address;
    },
    // Unless it is forced, the kernel refuses while any mount namespace has the file system.
    async detach(image, isForced) {
      for (const { path } of await devicesOf(image))
        await commands.run(["rbd", "device", "unmap", `--options=noudev${isForced ? ",force" : ""}`, path]);
    },
  } satisfies Partial<BlockStorage>;
}

/**
 * `noshare` gives the image a client of its own, so that a fence affects no other image. Requests have no timeout, so a
 * task continues after an outage.
 */
function mapOptions(access: CephAccess): string {
  const mode = connectionMode(access);
  return `noshare,noudev,mount_timeout=${CEPH_RESPONSE_SECONDS_MAX}${mode ? `,ms_mode=${mode}` : ""}`;
}

/** Without a mode, `rbd` uses protocol 1 up to Ceph 19, and then protocol 2. Linux knows the option since 5.11. */
function connectionMode({ monitors, isEncrypted }: CephAccess): string | undefined {
  if (isEncrypted) return "secure";
  const protocols = monitors.map(protocolOf);
  if (protocols.includes(2)) return "prefer-crc";
  return protocols.includes(1) && release().localeCompare("5.11", "en", { numeric: true }) >= 0
    ? "legacy"
    : undefined;
}

/** An attempt that has timed out can still add a device. Its client is not recorded, so nothing may write to it. */
export async function onlyDeviceOf(image: BlockImage, root = ""): Promise<Device> {
  const [device, ...others] = await devicesOf(image, root);
  if (device !== undefined && others.length === 0) return device;
  throw new Error(
    `the image ${specOf(image)} is ${device === undefined ? "not attached" : "attached more than once"}`,
  );
}

export async function devicesOf(image: BlockImage, root = ""): Promise<readonly Device[]> {
  const ids = await readdir(root + RBD_DEVICES).catch(orElse([], "ENOENT"));
  const devices = ids.map((id) => readDevice(id, image, root).catch(orElse(null, "ENOENT", "ENODEV")));
  return (await Promise.all(devices)).filter((device) => device !== null);
}

/** Of all attached images, in any pool. */
export async function attachedNames(): Promise<readonly string[]> {
  const ids = await readdir(RBD_DEVICES).catch(orElse([], "ENOENT"));
  const names = ids.map((id) =>
    readFile(`${RBD_DEVICES}/${id}/name`, "utf8").catch(orElse("", "ENOENT", "ENODEV")),
  );
  return (await Promise.all(names)).map((name) => name.trim());
}

/** The kernel has these attributes in memory. */
async function readDevice(id: string, image: BlockImage, root: string): Promise<Device | null> {
  const read = async (name: string) => (await readFile(`${root}${RBD_DEVICES}/${id}/${name}`, "utf8")).trim();
  if ((await read("name")) !== image.name || (await read("pool")) !== image.pool) return null;
  if ((await read("current_snap")) !== "-") return null;
  const number = `${await read("major")}:${await read("minor")}`;
  return {
    path: `/dev/${basename(await readlink(`${root}/sys/dev/block/${number}`))}`,
    number,
    id,
    address: await read("client_addr"),
    sizeMb: Number(await readFile(`${root}/sys/dev/block/${number}/size`, "utf8")) / SECTORS_PER_MB,
    root,
  };
}
