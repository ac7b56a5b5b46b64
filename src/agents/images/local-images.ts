// The interface between an agent's cluster images and its container runtime. An image is known by its manifest's digest.
import type {
  ImageProgress,
  RegistryImage,
  SavedImage,
  TransferErrorCode,
} from "../../contract/images/api.ts";
import type { NewImage, StoredImage } from "../../kernel/images/stored-image.ts";

/** What the runtime does for the cluster. Only a launch that the master has resolved can run these images. */
export interface LocalImages {
  list(): Promise<readonly string[]>;
  describe(digest: string): Promise<StoredImage>;
  /** Resolves when the disk space is free, except what containers still use. */
  remove(digests: readonly string[]): Promise<void>;
  pull(
    request: RegistryRequest,
    intake: Intake,
    onProgress: (progress: ImageProgress) => void,
  ): Promise<NewImage>;
  lookUp(request: RegistryRequest): Promise<RegistryImage>;
  /** Never uses the agent's credentials. @returns what the registry now has */
  push(
    digest: string,
    request: RegistryRequest,
    onProgress: (progress: ImageProgress) => void,
  ): Promise<RegistryImage>;
  /**
   * @param tags replace those of the archive
   * @param bases the images whose layers the archive may omit
   */
  load(
    path: string,
    tags: readonly string[] | undefined,
    intake: Intake,
    bases: readonly string[],
  ): Promise<readonly NewImage[]>;
  /** @param path a tar archive of a file system */
  import(path: string, config: object, tags: readonly string[], intake: Intake): Promise<NewImage>;
  save(images: readonly SavedImage[]): AsyncIterable<Uint8Array>;
  /** Fails unless the blob is the image's manifest, configuration or one of its layers. */
  readBlob(digest: string, blob: string): Promise<AsyncIterable<Uint8Array>>;
  /** Stores an image from another agent, and verifies its blobs. */
  copy(
    digest: string,
    isPrivate: boolean,
    openBlob: (blob: string) => AsyncIterable<Uint8Array>,
  ): Promise<void>;
}

/** What the cluster does for the runtime. */
export interface ImagePeers {
  /** Copies the image from another agent, or rejects with the reason. */
  fetch(digest: string, waitsForHolder: boolean): Promise<void>;
  /** Whether garbage collection must spare the image. */
  isKept(digest: string): boolean;
  onPruned(digests: readonly string[]): void;
}

export interface RegistryRequest {
  /** Fully qualified. */
  readonly reference: string;
  readonly dockerConfig: string | undefined;
  readonly signal: AbortSignal;
}

/** The receiver of new images. */
export interface Intake {
  readonly owner: string;
  /** Called before the image is listed, so that it is not removed until it can have been registered. */
  reserve(digest: string): Promise<void>;
}

/** A failure that the client has caused, with its HTTP status. */
export class ImageRefusal extends Error {
  readonly status: number;
  readonly code: TransferErrorCode;

  constructor(status: number, message: string, code: TransferErrorCode = "failed") {
    super(message);
    this.code = code;
    this.status = status;
  }
}
