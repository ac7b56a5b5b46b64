// A model of a restic repository: snapshots, the data that they share, and locks.

export interface ModelSnapshot {
  readonly id: string;
  readonly time: string;
  readonly hostname: string;
  readonly tags: readonly string[];
  readonly blobs: readonly string[];
  /** Of a volume's data. */
  readonly content?: Content;
}

export interface Content {
  /** The volume's writes so far. */
  readonly version: number;
  readonly bytes: number;
  /** restic could read every file. */
  readonly isComplete: boolean;
}

export interface ModelLock {
  readonly hostname: string;
  readonly time: string;
  readonly isExclusive: boolean;
  isLive(): boolean;
}

export interface Blob {
  /** Each blob is a pack of its own. */
  readonly pack: string;
  isDamaged: boolean;
  /** It is damaged, and its pack has lost its header. */
  isTruncated?: true;
}

export class ModelRepository {
  readonly snapshots = new Map<string, ModelSnapshot>();
  readonly blobs = new Map<string, Blob>();
  readonly locks = new Map<string, ModelLock>();
  /** The IDs of the snapshots whose files are truncated. They are not among `snapshots`. */
  readonly truncated = new Set<string>();
  /** A fault has damaged some file, which a prune may have deleted since. */
  wasDamaged = false;

  find(id: string): ModelSnapshot | undefined {
    return this.snapshots.get(id.padEnd(64, "0"));
  }

  /** Oldest first. @param args restic's, of which `--tag` and `--host` count */
  select(args: readonly string[]): readonly ModelSnapshot[] {
    const [tagLists, hosts] = [valuesOf(args, "--tag"), valuesOf(args, "--host")];
    const hasTags = ({ tags }: ModelSnapshot) =>
      tagLists.length === 0 || tagLists.some((list) => list.split(",").every((tag) => tags.includes(tag)));
    return [...this.snapshots.values()]
      .filter((each) => hasTags(each) && (hosts.length === 0 || hosts.includes(each.hostname)))
      .sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  }

  isReadable({ blobs }: ModelSnapshot): boolean {
    return blobs.every((name) => this.blobs.get(name)?.isDamaged === false);
  }

  unlock(id: string, onRemoved: (lock: ModelLock) => void): void {
    const lock = this.locks.get(id);
    this.locks.delete(id);
    if (lock !== undefined) onRemoved(lock);
  }

  unusedBlobs(): readonly string[] {
    const used = new Set([...this.snapshots.values()].flatMap(({ blobs }) => blobs));
    return [...this.blobs.keys()].filter((name) => !used.has(name));
  }
}

export function valuesOf(args: readonly string[], flag: string): readonly string[] {
  return args.filter((each) => each.startsWith(`${flag}=`)).map((each) => each.slice(flag.length + 1));
}
