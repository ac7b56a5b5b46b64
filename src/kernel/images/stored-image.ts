// A cluster image as an agent describes it to the masters.

/** What an agent has stored. */
export interface StoredImage {
  /** The digest of the configuration. */
  readonly id: string;
  /** The digest of the manifest, by which agents know the image. */
  readonly digest: string;
  readonly layerBytes: readonly number[];
  /** The configuration as JSON. `created` and `labels` repeat parts of it, so that a listing need not parse it. */
  readonly config: string;
  readonly created: string;
  readonly labels: readonly (readonly [name: string, value: string])[];
  /**
   * Set if it is not an image, but a directory that was uploaded for tasks' sandboxes. If the uploader is bound to a Unix
   * user, only that user's tasks get it. Since format 13.
   */
  readonly upload?: { readonly user?: string };
}

export interface ImageTag {
  /** Fully qualified. */
  readonly name: string;
  /** The digest that the registry had for the tag. Absent unless the tag was pulled. */
  readonly pulled?: string;
}

export interface NewImage extends StoredImage {
  readonly tags: readonly ImageTag[];
  /** `REGISTRY/REPOSITORY@DIGEST`, if it was pulled. */
  readonly origin?: string;
  /** It was loaded, or pulled with the owner's credentials. */
  readonly isPrivate: boolean;
}

/** What an agent confirms after a pull, load or import. */
export interface ImageReceipt {
  readonly owner: string;
  readonly images: readonly NewImage[];
}
