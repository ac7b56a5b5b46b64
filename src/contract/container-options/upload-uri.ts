// Names uploaded directories in URIs. The frameworks' cores use it, so it needs nothing from Node.

/** The URI of an uploaded directory. @param id its id in the catalog of images */
export function uploadUri(id: string): string {
  return id.replace("sha256:", "upload://");
}

/** The inverse of `uploadUri`. Returns undefined for any other URI. */
export function uploadIdOf(uri: string): string | undefined {
  return /^upload:\/\/[0-9a-f]{64}$/.test(uri) ? uri.replace("upload://", "sha256:") : undefined;
}
