// The state, commands and events of cluster images. Which agents hold an image is not in the log: they report it.
import type { WallMillis } from "../../kernel/ids.ts";

export const IMAGES_SINCE = 10;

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

/** Immutable. */
export interface ClusterImage extends StoredImage {
  readonly tags: readonly ImageTag[];
  readonly origins: readonly string[];
  /** Earlier manifests of the same configuration, to which a service may still be pinned. */
  readonly formerDigests: readonly string[];
  readonly isPrivate: boolean;
  readonly updatedAt: WallMillis;
}

/** One owner's images. Immutable, and never empty. */
export interface ImageCatalog {
  /** A namespace (see `namespaceOwner`), a principal, or empty for frameworks without one. */
  readonly owner: string;
  readonly images: readonly ClusterImage[];
}

export interface ImageChange {
  readonly owner: string;
  /** The user for whom the requesting principal acts. */
  readonly user?: string;
}

export type ImageCommand = ImageChange &
  (
    | { readonly kind: "add-images"; readonly images: readonly NewImage[] }
    | { readonly kind: "tag-image"; readonly id: string; readonly tag: string }
    | { readonly kind: "untag-image"; readonly tag: string }
    | { readonly kind: "remove-images"; readonly ids: readonly string[] }
  );

export type ImageEvent =
  /** If the owner has an image with this id, the new manifest replaces the old one. The tags leave other images. */
  | ({ readonly kind: "ImageAdded"; readonly image: NewImage } & ImageChange)
  | ({ readonly kind: "ImageTagged"; readonly id: string; readonly tag: string } & ImageChange)
  | ({ readonly kind: "ImageUntagged"; readonly tag: string } & ImageChange)
  | ({ readonly kind: "ImageRemoved"; readonly id: string } & ImageChange);

/** What an agent confirms after a pull, load or import. */
export interface ImageReceipt {
  readonly owner: string;
  readonly images: readonly NewImage[];
}
