// The additions to the Engine API with which the proxy of `tepui docker context` turns bind mounts into uploads.

export const UPLOAD_ROUTES = {
  /** POST with a ResolveRequest. */
  resolve: "/tepui/uploads/resolve",
  /** GET and PUT, as on agents. The query has `volume`, `path`, and for PUT `container`, which places a new volume. */
  uploads: "/tepui/uploads",
  /** GET, a tar archive. */
  files: "/tepui/uploads/files",
  /** PUT with a SecretFile. The query has `container`. */
  secretFile: "/tepui/uploads/secret-file",
} as const;

/** The labels of a volume that stands for a path of a client. */
export const UPLOAD_LABELS = {
  path: "tepui.upload.path",
  project: "tepui.upload.project",
  user: "tepui.upload.user",
} as const;

/** Compose keeps a container whose definition has not changed. */
export const RECREATE_ADVICE = "Create the container again, as with docker compose up --force-recreate";

export interface ClientPath {
  readonly Source: string;
  /** A `secret` needs no volume. A `missing` path becomes a directory. */
  readonly Kind: "directory" | "missing" | "file" | "secret";
}

export interface ResolveRequest {
  readonly Project?: string | undefined;
  readonly ProjectDirectory?: string | undefined;
  readonly Paths: readonly ClientPath[];
  /** Fail instead of creating a volume. */
  readonly MustExist?: boolean;
}

interface UploadLocation {
  readonly Volume: string;
  readonly Subpath: string;
}

/** The response has one for each path. */
export interface Resolution extends Partial<UploadLocation> {
  /** The path means that of the container's agent, and is not uploaded. */
  readonly IsOnAgent?: true;
  readonly IsNew?: true;
  readonly Warning?: string;
}

export interface SecretFile {
  readonly Target: string;
  /** Base64. */
  readonly Data?: string;
  readonly Mode?: number;
  readonly UID?: number;
}

/** An entry of `TepuiUploads` in a create request. It replaces the bind mount at `Target`. */
export interface UploadedMount extends SecretFile, Partial<UploadLocation> {
  readonly Source: string;
  readonly IsFile?: boolean;
}
