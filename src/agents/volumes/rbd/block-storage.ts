// The port through which an agent uses Ceph's block devices. Its steps make no decisions: takeover.ts orders them.

import type { CephAccess, PoolSpace } from "../../../kernel/volumes/rbd.ts";
import type { VolumeUsage } from "../../../kernel/volumes/usage.ts";

export interface BlockImage {
  readonly pool: string;
  /** Unique among all pools, and a valid file name. */
  readonly name: string;
}

export interface ImageDescription {
  readonly sizeMb: number;
  readonly metadata: Readonly<Record<string, string>>;
}

/** An image that is a block device of this machine. It outlives the agent process, but not a reboot. */
export interface Attachment {
  /** Of the Ceph client, with its nonce. Null if it is unknown, or if the client has exited. */
  readonly address: string | null;
  readonly isMounted: boolean;
}

/** The step may still be running. */
export class CephTimeoutError extends Error {}

/** The file system has errors that no automatic repair can safely correct. */
export class DamageError extends Error {}

/**
 * Every step ends within a bounded time, blocks no thread of the agent, and rejects with a message for users that does not
 * contain the key. A step that rejects may still take effect. The agent runs one step at a time for each image,
 * apart from heartbeats in its metadata. `dir` is the absolute path of the image's mount point.
 */
export interface BlockStorage {
  /** The `fsid` of the Ceph cluster. */
  clusterId(access: CephAccess): Promise<string>;
  /** Considers the pool's quota and its OSDs. */
  space(access: CephAccess, pool: string): Promise<PoolSpace>;
  /** The names of the pool's images. */
  list(access: CephAccess, pool: string): Promise<readonly string[]>;
  /** Resolves to null only if Ceph responds that the pool has no such image. */
  describe(access: CephAccess, image: BlockImage): Promise<ImageDescription | null>;
  /** Whether nothing was ever written to the image. */
  isEmpty(access: CephAccess, image: BlockImage): Promise<boolean>;
  /** Reads blocks from all over the image without attaching it, so it rejects if a part of Ceph does not respond. */
  sample(access: CephAccess, image: BlockImage): Promise<void>;
  /** Succeeds without a change if the image exists. */
  create(access: CephAccess, image: BlockImage, sizeMb: number): Promise<void>;
  /** Never shrinks the image. */
  grow(access: CephAccess, image: BlockImage, sizeMb: number): Promise<void>;
  /** Succeeds if the image does not exist. May reject while a client has it attached. */
  remove(access: CephAccess, image: BlockImage): Promise<void>;
  /** Null removes the key, if it exists. It does not use the attachment's client, so no fence prevents it. */
  setMetadata(access: CephAccess, image: BlockImage, key: string, value: string | null): Promise<void>;
  /** Blocklists one client for decades. It cannot change what a client that attaches afterwards has read or written. */
  fence(access: CephAccess, address: string): Promise<void>;
  /** Rejects if the user may not fence, and fences no client. A storage without permissions omits it. */
  checkFencing?(access: CephAccess): Promise<void>;
  /** The agent asks this periodically for each mounted image. */
  isFenced(access: CephAccess, address: string): Promise<boolean>;

  /** Resolves to null if nothing of an attachment is left on this machine. Works while Ceph is down. */
  inspect(image: BlockImage, dir: string): Promise<Attachment | null>;
  /** Attaches an image that is not attached, with a new client, and writes nothing. @returns the client's address */
  attach(access: CephAccess, image: BlockImage): Promise<string>;
  /** Makes a durable, empty file system on the attached image, whatever it contains. */
  format(image: BlockImage): Promise<void>;
  /**
   * Creates the mount point, and mounts the attached image after a safe check of its file system.
   * @param onErrors called first if the file system has recorded errors, whose check may take long
   * @throws DamageError
   */
  mount(image: BlockImage, dir: string, onErrors?: () => void): Promise<void>;
  /**
   * Makes a small synced write. A file system is damaged if it is read-only or has recorded errors.
   * @throws CephTimeoutError if neither this write nor any other completes
   */
  probe(image: BlockImage, dir: string): Promise<"healthy" | "damaged">;
  /** Makes the machine release all images when it shuts down. Idempotent. */
  prepareShutdown?(): Promise<void>;
  /** Extends the mounted file system to the image's size, which is at least `sizeMb`. Idempotent. */
  growFileSystem(image: BlockImage, dir: string, sizeMb: number): Promise<void>;
  /** Of the mounted file system. The capacity omits what the file system keeps for itself. */
  usage(image: BlockImage, dir: string): Promise<Required<VolumeUsage>>;
  /**
   * Writes all cached data, unmounts, and removes the empty mount point. Succeeds if nothing is mounted.
   * @param isForced the client is fenced: cached data is dropped, and open files do not prevent the step
   */
  unmount(image: BlockImage, dir: string, isForced: boolean): Promise<void>;
  /** Ends the client, which never writes afterwards. Succeeds if there is none. @param isForced as for `unmount` */
  detach(image: BlockImage, isForced: boolean): Promise<void>;
  readonly snapshots?: SnapshotSteps;
}

/** The snapshots for backups. These steps may run beside the others. */
export interface SnapshotSteps {
  /**
   * Takes a snapshot of the image that is mounted at `liveDir`, without delaying its writes, and mounts a clone of it at `dir`.
   * @returns the clone, which has what a power loss would have left
   */
  mount(
    access: CephAccess,
    image: BlockImage,
    place: Record<"liveDir" | "dir" | "id", string>,
  ): Promise<BlockImage>;
  /** Unmounts and detaches the image's clones on this machine. Succeeds if there are none. */
  unmount(image: BlockImage, dir: string): Promise<void>;
  /** Succeeds if the image does not exist. Rejects while a machine has a clone attached. */
  removeAll(access: CephAccess, image: BlockImage): Promise<void>;
}
