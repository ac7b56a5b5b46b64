// Writes the files of an image archive.

export const TAR_BLOCK_BYTES = 512;

export const TAR_END: Uint8Array = Buffer.alloc(2 * TAR_BLOCK_BYTES);

export async function* tarEntry(
  path: string,
  size: number,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const { Header } = await import("tar");
  const header = Buffer.alloc(TAR_BLOCK_BYTES);
  new Header({ path, size, type: "File", mode: 0o644, uid: 0, gid: 0, mtime: new Date(0) }).encode(header);
  yield header;
  yield* chunks;
  yield tarPadding(size);
}

export function tarPadding(size: number): Buffer {
  return Buffer.alloc((TAR_BLOCK_BYTES - (size % TAR_BLOCK_BYTES)) % TAR_BLOCK_BYTES);
}
