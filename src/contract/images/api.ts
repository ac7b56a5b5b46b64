// The JSON of /tepui/v1/images on masters and agents. A master authorizes every transfer with a ticket for one agent.
// The agent responds with a signed receipt, with which the client registers the images in the masters' catalog.

/** An image in the cluster's catalog. */
export interface ImageInfo {
  /** Docker's image id: the digest of the image's configuration, as `sha256:…`. */
  readonly id: string;
  /** `namespace:NAME`, or else a principal. */
  readonly owner: string;
  /** Fully qualified, such as `docker.io/library/web:1`. */
  readonly tags: readonly string[];
  /** Where the image was pulled from, as `REGISTRY/REPOSITORY@sha256:…`. Empty if it was built or loaded. */
  readonly repoDigests: readonly string[];
  /** The reference that launches exactly this image, wherever its tags move. */
  readonly reference: string;
  /** The digest of its manifest. */
  readonly digest: string;
  /** The size of its layers as they are stored, which may be compressed. */
  readonly sizeBytes: number;
  /** The `created` time of its configuration in RFC 3339, or "". */
  readonly created: string;
  /** The labels of its configuration. */
  readonly labels: Readonly<Record<string, string>>;
  /** When it was last registered or tagged, in milliseconds since the epoch. */
  readonly updatedAt: number;
  /** The connected agents that hold it. */
  readonly agents: readonly { readonly id: string; readonly hostname: string }[];
  /** An agent is making a second copy. */
  readonly isCopying: boolean;
}

/** An image with its configuration. */
export interface ImageDetails extends ImageInfo {
  /** The OCI image configuration: `architecture`, `os`, `config`, `rootfs`, `history` and so on. */
  readonly config: Readonly<Record<string, unknown>>;
  /** The stored size of each layer, bottom first. */
  readonly layerBytes: readonly number[];
}

/** One step of a pull or a push. */
export interface ImageProgress {
  /** `message` is a line of text. The others concern one layer. Only a push reports `uploading`. */
  readonly status: "message" | "exists" | "downloading" | "uploading" | "complete";
  /** The text of a `message`. */
  readonly message?: string;
  /** The layer's digest. */
  readonly layer?: string;
  /** The bytes transferred so far. */
  readonly current?: number;
  /** The layer's size in bytes. */
  readonly total?: number;
}

/** What a registry has under a reference. */
export interface RegistryImage {
  /** The index or manifest. */
  readonly descriptor: { readonly mediaType: string; readonly digest: string; readonly size: number };
  /** The platforms that the image is built for. */
  readonly platforms: readonly Readonly<Record<string, unknown>>[];
}

export interface TicketResponse {
  /** `host:port` */
  readonly agent: string;
  readonly ticket: string;
  /** For `save`. */
  readonly images?: readonly SavedImage[];
}

export interface SavedImage {
  readonly digest: string;
  readonly tags: readonly string[];
}

/** The first line of a request's body on an agent. An archive may follow it. */
export interface TransferOptions {
  /** For `pull`, `look-up` and `push`: the contents of a Docker config.json. */
  readonly dockerConfig?: string | undefined;
  /** For `import`: the image's configuration without `rootfs`. */
  readonly config?: Readonly<Record<string, unknown>> | undefined;
  readonly images?: readonly SavedImage[] | undefined;
  /** For `fetch`: the digest of a blob. */
  readonly blob?: string | undefined;
}

/** A line of an agent's response to `pull`, `look-up`, `push`, `load` or `import`. */
export interface TransferLine {
  readonly progress?: ImageProgress;
  readonly receipt?: string;
  readonly found?: RegistryImage;
  readonly error?: { readonly status: number; readonly code?: TransferErrorCode; readonly message: string };
}

/** An image that was pulled, loaded or imported. */
export interface AddedImage {
  /** The image as it is in the catalog now. */
  readonly image: ImageInfo;
  /** The tags that came with it. */
  readonly tags: readonly string[];
  /** After a pull, the digest that the registry has for the reference. */
  readonly digest: string;
  /** False if the catalog had the image under these tags already. */
  readonly isNew: boolean;
}

export const AGENT_IMAGES_PATH = "/tepui/v1/images";
export const TICKET_HEADER = "tepui-image-ticket";

export type TransferErrorCode = "credentials-rejected" | "failed";
