// The agent's routes that keep a directory or file of a named volume in step with a client's copy. Paths are relative to the
// volume, and start with UPLOAD_ROOT.

export const UPLOAD_PATHS = {
  uploads: "/tepui/v1/agent/uploads",
  files: "/tepui/v1/agent/uploads/files",
  configFile: "/tepui/v1/agent/config-file",
} as const;

/** The part of the volume that tasks mount. The agent keeps its record of the uploads beside it. */
export const UPLOAD_ROOT = "files";
/** The first entry of an upload's archive, with UploadChanges as JSON. A directory precedes its entries. */
export const UPLOAD_CHANGES_ENTRY = "changes.json";

export interface UploadChanges {
  /** For each entry of the archive, a text by which the client recognizes that version of its file. */
  readonly stamps: Readonly<Record<string, string>>;
  readonly removed: readonly string[];
  /** The digests of the files that the client has copied from the volume. Its edits may replace that content. */
  readonly downloaded?: Readonly<Record<string, string>>;
}

export interface UploadState {
  readonly stamps: UploadChanges["stamps"];
  /** The directories that tasks have filled. Nothing is uploaded into them. */
  readonly taskDirectories: readonly string[];
  /** The paths whose latest upload had no effect, because a task has written them. */
  readonly kept: readonly string[];
  /** Whether the path is a directory with entries other than mount points and keep files. */
  readonly hasFiles: boolean;
}

/** Whether it is a file that people put into an otherwise empty data directory. */
export function isKeepFile(path: string): boolean {
  return /(^|\/)\.(gitkeep|keep|gitignore|DS_Store)$/.test(path);
}

export function isAtOrBelow(path: string, ancestor: string): boolean {
  return path === ancestor || path.startsWith(`${ancestor}/`);
}

export function isUploadPath(path: string): boolean {
  const isName = (name: string) => name !== "" && name !== "." && name !== ".." && !name.includes("\0");
  return isAtOrBelow(path, UPLOAD_ROOT) && path.split("/").every(isName);
}
