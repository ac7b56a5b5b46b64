// Disks for fault injection: a size-limited tmpfs that can be filled, and an ext4 image that can also be frozen.
import { createWriteStream } from "node:fs";
import { mkdir, rm, statfs } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { run } from "./commands.ts";

const FILLER = "filler";
const CHUNK_BYTES = 64 * 1024;

export interface LabDisk {
  readonly kind: "memory" | "ext4";
  readonly path: string;
  /** Uses up all free space. */
  fill(): Promise<void>;
  freeSpace(): Promise<void>;
  unmount(): Promise<void>;
}

/** Writes to a frozen disk block until it is thawed. Requires ext4. */
export interface FreezableDisk extends LabDisk {
  readonly kind: "ext4";
  freeze(): Promise<void>;
  thaw(): Promise<void>;
}

export async function memoryDisk(path: string, megabytes: number): Promise<LabDisk> {
  await mkdir(path, { recursive: true });
  await run("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "tepui-lab", path]);
  return diskAt("memory", path);
}

/** The image file is created next to the mount point. */
export async function ext4Disk(path: string, megabytes: number): Promise<FreezableDisk> {
  const image = `${path}.ext4`;
  await mkdir(path, { recursive: true });
  await run("truncate", ["-s", `${megabytes}M`, image]);
  await run("mkfs.ext4", ["-q", "-F", image]);
  await run("mount", ["-o", "loop", image, path]);
  let frozen = false;
  const thaw = async () => {
    if (frozen) await run("fsfreeze", ["--unfreeze", path]);
    frozen = false;
  };
  const disk = diskAt("ext4", path);
  return {
    ...disk,
    async freeze() {
      await run("fsfreeze", ["--freeze", path]);
      frozen = true;
    },
    thaw,
    async unmount() {
      await thaw();
      await disk.unmount();
    },
  };
}

function diskAt<Kind extends LabDisk["kind"]>(kind: Kind, path: string): LabDisk & { readonly kind: Kind } {
  const filler = join(path, FILLER);
  return {
    kind,
    path,
    fill: () => fill(path, filler),
    freeSpace: () => rm(filler, { force: true }),
    unmount: async () => {
      await run("umount", [path]);
    },
  };
}

/** Repeats until no space is left, because another process may free some in the meantime. */
async function fill(path: string, filler: string): Promise<void> {
  do {
    try {
      await pipeline(zeros, createWriteStream(filler, { flags: "a" }));
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "ENOSPC")) throw error;
    }
  } while ((await statfs(path)).bavail > 0);
}

async function* zeros(): AsyncGenerator<Uint8Array> {
  for (;;) yield new Uint8Array(CHUNK_BYTES);
}
