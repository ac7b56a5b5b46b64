// The agent's routes for writable layers and for the files of containers.

export const LAYER_PATHS = {
  layers: "/tepui/v1/agent/layers",
  archive: "/tepui/v1/agent/archive",
  stat: "/tepui/v1/agent/stat",
  changes: "/tepui/v1/agent/changes",
  diff: "/tepui/v1/agent/diff",
  export: "/tepui/v1/agent/export",
} as const;

export interface LayerInfo {
  readonly id: string;
  /** The framework that used the layer last. */
  readonly frameworkId: string;
  readonly frameworkName: string;
  /** Empty for a framework without a principal. */
  readonly principal: string;
  readonly role: string;
  readonly image: string;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
  /** The container that runs on the layer. */
  readonly containerId?: string;
  /** The size of the layer's own files. Present only on request. */
  readonly sizeBytes?: number;
}

/** A layer, whether or not a container runs on it, or a running container that has an image. */
export type FileSystemId = { readonly layer: string } | { readonly container: string };

export interface PathStat {
  readonly name: string;
  readonly size: number;
  /** `st_mode`, with the file type. */
  readonly mode: number;
  /** RFC 3339, with nanoseconds. */
  readonly mtime: string;
  /** The absolute path that a symlink resolves to; empty for other files. */
  readonly linkTarget: string;
}

export interface FileChange {
  readonly path: string;
  readonly kind: "modified" | "added" | "deleted";
}

export interface ExtractOptions {
  /** Fail instead of replacing a directory with a file, or a file with a directory. */
  readonly noOverwriteDirNonDir?: boolean;
  /** The container's user owns the files, instead of the owners in the archive. */
  readonly asContainerUser?: boolean;
}
