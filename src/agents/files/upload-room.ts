// Applies the room check to uploads: into a container's files, into a layer and into a named volume.
import { realpath } from "node:fs/promises";
import { basename, dirname, join, posix } from "node:path";
import { asId } from "../../kernel/ids.ts";
import { toContainer, toLayer, toVolume } from "../sandboxes/destinations.ts";
import { type Destination, type DiskRoom, NoRoomError, type Reserve } from "../sandboxes/disk-room.ts";
import type { Core } from "../supervisor/core.ts";
import { findNamedVolume } from "../volumes/volumes.ts";
import type { FileSettings, Layer } from "./container-files.ts";
import { FileError } from "./file-error.ts";
import type { FileTree } from "./file-tree.ts";

/** A layer, a container that has none, or a named volume. */
export type UploadTarget =
  | { readonly layer: Layer }
  | { readonly container: string }
  | { readonly owner: string; readonly name: string };

export interface Upload {
  readonly body: AsyncIterable<Uint8Array>;
  /** For the target itself. */
  reserve(bytes: number): Promise<void>;
  /** For a mount point of the target's container, which may be a volume. */
  reserveIn(tree: FileTree, settings: FileSettings, mountPoint: string, bytes: number): Promise<void>;
}

export class UploadRoom {
  readonly #core: Core;
  readonly #room: DiskRoom;

  constructor(core: Core, room: DiskRoom) {
    this.#core = core;
    this.#room = room;
  }

  /** @throws FileError 507 if the namespace has no room */
  async receive<Result>(
    target: UploadTarget,
    body: AsyncIterable<Uint8Array>,
    use: (upload: Upload) => Promise<Result>,
  ): Promise<Result> {
    const own = this.#destinationOf(target);
    const uploadOf = (counted: Upload["body"], reserve: Reserve): Upload => ({
      body: counted,
      reserve: (bytes) => reserve(own, bytes),
      reserveIn: async (tree, { mounts = this.#volumesOf(target) }, mountPoint, bytes) =>
        await reserve((await this.#volumeAt(tree, mounts, mountPoint)) ?? own, bytes),
    });
    try {
      return await this.#room.spool(own.namespace, body, (counted) =>
        this.#room.write((reserve) => use(uploadOf(counted, reserve))),
      );
    } catch (error) {
      throw error instanceof NoRoomError ? new FileError(507, error.message) : error;
    }
  }

  #destinationOf(target: UploadTarget): Destination {
    const core = this.#core;
    if ("layer" in target) return toLayer(core, target.layer);
    const volume = "name" in target ? findNamedVolume(core, target.owner, target.name) : undefined;
    if (volume !== undefined) return toVolume(core, volume);
    const container = "container" in target ? core.containers.get(asId(target.container)) : undefined;
    if (container !== undefined) return toContainer(core, container);
    throw new FileError(410, "the container or volume no longer exists on this agent");
  }

  #volumesOf(target: UploadTarget): NonNullable<FileSettings["mounts"]> {
    const { spec } = ("container" in target && this.#core.containers.get(asId(target.container))) || {};
    return (spec?.volumes ?? []).map(({ source, target: path }) => ({
      source,
      target: posix.resolve(spec?.sandboxMount ?? "/", path),
    }));
  }

  async #volumeAt(
    tree: FileTree,
    mounts: NonNullable<FileSettings["mounts"]>,
    mountPoint: string,
  ): Promise<Destination | undefined> {
    for (const { source, target } of mountPoint === "/" ? [] : mounts) {
      if ((await tree.realPath(target).catch(() => target)) !== mountPoint) continue;
      for (const record of this.#core.volumes.values()) {
        const path = this.#core.settings.absoluteVolume(record.path);
        if (!source.includes(basename(path))) continue;
        // The operator may have linked the directory of the volumes to another disk.
        const real = join(await realpath(dirname(path)).catch(() => dirname(path)), basename(path));
        if ([path, real].some((each) => `${source}/`.startsWith(`${each}/`)))
          return toVolume(this.#core, record);
      }
    }
    return undefined;
  }
}
