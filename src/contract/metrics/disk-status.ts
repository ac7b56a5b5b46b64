// The measurement of a disk. The web UI reads these types, so this file imports nothing from Node.

export interface DiskSpace {
  readonly sizeBytes: number;
  /** Available to unprivileged processes. */
  readonly freeBytes: number;
  /** Omitted if the file system does not limit the number of files, as Btrfs does not. */
  readonly inodes?: { readonly total: number; readonly free: number };
}

export type DiskPressure = "none" | "low" | "full";

export interface DiskStatus extends DiskSpace {
  readonly pressure: DiskPressure;
}
