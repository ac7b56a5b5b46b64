// Writes the files of an image archive.

const BLOCK_BYTES = 512;

export const TAR_END: Uint8Array = Buffer.alloc(2 * BLOCK_BYTES);

export async function* tarEntry(
  path: string,
  size: number,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const { Header } = await import("tar");
  const header = Buffer.alloc(BLOCK_BYTES);
  new Header({ path, size, type: "File", mode: 0o644, uid: 0, gid: 0, mtime: new Date(0) }).encode(header);
  yield header;
  yield* chunks;
  yield Buffer.alloc((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES);
}
