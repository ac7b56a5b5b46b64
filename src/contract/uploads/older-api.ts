// The uploads of the release with log format 11, which its clients and agents still use during an upgrade.

/** The first entry of an upload's tar archive, with OlderChanges as JSON. A directory precedes its entries. */
export const OLDER_CHANGES_ENTRY = "changes.json";

export interface OlderChanges {
  /** For each entry of the archive, a text by which the client recognizes that version of its file. */
  readonly stamps: Readonly<Record<string, string>>;
  readonly removed: readonly string[];
  /** The digests of the files that the client has copied from the volume. */
  readonly downloaded?: Readonly<Record<string, string>>;
}

export interface OlderState {
  readonly stamps: OlderChanges["stamps"];
  /** The directories that tasks have filled. The client uploads nothing into them. */
  readonly taskDirectories: readonly string[];
  /** The paths whose latest upload had no effect, because a task has written them. */
  readonly kept: readonly string[];
  /** Whether the path is a directory with entries other than mount points and keep files. */
  readonly hasFiles: boolean;
}
