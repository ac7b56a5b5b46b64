// The ext4 file systems of attached images. Only child processes touch them, because any call can wait for Ceph.

import { mkdir, readFile, realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { orElse } from "../../../expected-errors.ts";
import { UNMOUNT_TIMEOUT_MS } from "../../../runtimes/limits.ts";
import { type MountEntry, mountEntries } from "../../../runtimes/mount-points.ts";
import { type BlockStorage, CephTimeoutError } from "../block-storage.ts";
import type { Commands } from "./commands.ts";
import { devicesOf, onlyDeviceOf } from "./devices.ts";
import { checkFileSystem, probe } from "./health.ts";
import { FILE_SYSTEM_COMMAND_MS_MAX } from "./limits.ts";

/** A small volume may grow, so it gets the layout of a large one. No blocks are reserved for root. */
const MKFS = ["mkfs.ext4", "-q", "-F", "-T", "default", "-m", "0", "-E", "nodiscard"];
/** The next holder may have an older kernel and an older resize2fs, so this machine's defaults do not apply. */
const FEATURES =
  "none,has_journal,ext_attr,resize_inode,dir_index,filetype,extent,64bit,flex_bg,sparse_super,large_file,huge_file,dir_nlink,extra_isize,metadata_csum";

export function fileSystemSteps(commands: Commands, root = "") {
  const run = (argv: readonly string[]) => commands.run(argv, { timeoutMs: FILE_SYSTEM_COMMAND_MS_MAX });
  return {
    async inspect(image, dir) {
      const [devices, mount] = await Promise.all([devicesOf(image, root), mountAt(dir, root)]);
      if (mount !== undefined)
        return {
          address: devices.find(({ number }) => number === mount.device)?.address ?? null,
          isMounted: true,
        };
      const [device, ...others] = devices;
      return device === undefined
        ? null
        : { address: others.length === 0 ? device.address : null, isMounted: false };
    },
    async format(image) {
      await run([...MKFS, "-O", FEATURES, (await onlyDeviceOf(image, root)).path]);
    },
    async mount(image, dir, onErrors) {
      const device = await onlyDeviceOf(image, root);
      if ((await mountAt(dir, root))?.device === device.number) return;
      await checkFileSystem(commands, device, onErrors);
      await mkdir(dir, { recursive: true });
      // With _netdev, systemd unmounts it before it stops the network. With discard, deleted files free space in the pool.
      await run(["mount", "-t", "ext4", "-o", "_netdev,discard,errors=remount-ro", device.path, dir]);
    },
    probe: async (image, dir) => await probe(commands, await onlyDeviceOf(image, root), dir),
    async growFileSystem(image, _dir, sizeMb) {
      const device = await onlyDeviceOf(image, root);
      if (device.sizeMb < sizeMb) throw new Error("the kernel has not yet seen the image's new size");
      await run(["resize2fs", device.path]);
    },
    async usage(_image, dir) {
      const text = await commands.run(["stat", "--file-system", "--format=%b %f %a %S", dir]);
      const [blocks = 0, free = 0, available = 0, blockBytes = 0] = text.split(" ").map(Number);
      const blockMb = blockBytes / 2 ** 20;
      return { usedMb: (blocks - free) * blockMb, capacityMb: (blocks - free + available) * blockMb };
    },
    unmount: (_image, dir, isForced) => (isForced ? abandon(commands, dir, root) : unmount(run, dir, root)),
  } satisfies Partial<BlockStorage>;
}

/**
 * A mount namespace that was created meanwhile has a copy of the mount, and then umount(2) writes nothing. The removal of the
 * mount point ends those copies: see mount_namespaces(7).
 */
async function unmount(run: (argv: readonly string[]) => Promise<string>, dir: string, root: string) {
  if ((await mountAt(dir, root)) !== undefined) {
    // Unmount even if the sync fails, unless it timed out, because a damaged file system never syncs.
    await run(["sync", "--file-system", dir]).catch((error: unknown) => {
      if (error instanceof CephTimeoutError) throw error;
    });
    await run(["umount", dir]);
  }
  await run(["rm", "--dir", "--force", dir]);
}

/** If only the release of the file system hangs, the mount is detached already. Otherwise the removal fails. */
async function abandon(commands: Commands, dir: string, root: string): Promise<void> {
  const mount = await mountAt(dir, root);
  const attempt = (argv: readonly string[]) =>
    commands.run(argv, { timeoutMs: UNMOUNT_TIMEOUT_MS }).catch(() => undefined);
  if (mount !== undefined) {
    // Without its mount point, a frozen file system would block its killed processes until a reboot.
    await attempt(["fsfreeze", "--unfreeze", mount.point]);
    await attempt(["umount", "--lazy", "--no-canonicalize", mount.point]);
  }
  await commands.run(["rm", "--dir", "--force", dir]);
}

async function mountAt(dir: string, root: string): Promise<MountEntry | undefined> {
  const path = join(await realpath(dirname(dir)).catch(orElse(dirname(dir), "ENOENT")), basename(dir));
  const mounts = mountEntries(await readFile(`${root}/proc/self/mountinfo`, "utf8"));
  return mounts.findLast(({ point }) => point === path);
}
