// Compresses an archived file into a new file.
import type { Disk, DiskFile } from "../../kernel/ports.ts";
import { ChunkCompressor, type Compressor } from "../compression.ts";
import { COMPRESSION_CHUNK_BYTES } from "../limits.ts";

export interface CompressFileOptions {
  readonly disk: Disk;
  readonly from: string;
  readonly to: string;
  readonly compressor: Compressor;
  /** True when the log is being closed. */
  isStopped(): boolean;
}

/**
 * Removes an incomplete output file, because the disk may be full and the log needs the space.
 * @returns the number of bytes durably written, or undefined if stopped early
 */
export async function compressFile(options: CompressFileOptions): Promise<number | undefined> {
  const { disk, from, to } = options;
  try {
    const bytes = await withFile(disk, from, (source) =>
      withFile(disk, to, (target) => copyCompressed(options, source, target)),
    );
    if (bytes === undefined) await disk.remove(to);
    return bytes;
  } catch (error) {
    await disk.remove(to).catch(() => undefined);
    throw error;
  }
}

async function copyCompressed(
  { compressor, isStopped }: CompressFileOptions,
  source: DiskFile,
  target: DiskFile,
): Promise<number | undefined> {
  await target.truncate(0);
  let end = 0;
  const chunkCompressor = new ChunkCompressor(compressor, async (bytes) => {
    await target.write(end, bytes);
    end += bytes.length;
  });
  const size = await source.size();
  for (let offset = 0; offset < size && !isStopped(); offset += COMPRESSION_CHUNK_BYTES)
    await chunkCompressor.write(await source.read(offset, COMPRESSION_CHUNK_BYTES));
  if (isStopped()) return undefined;
  await chunkCompressor.finish();
  await target.sync();
  return end;
}

/** Returns the size of an existing file in bytes. */
export function fileSize(disk: Disk, path: string): Promise<number> {
  return withFile(disk, path, (file) => file.size());
}

export async function withFile<Value>(
  disk: Disk,
  path: string,
  use: (file: DiskFile) => Promise<Value>,
): Promise<Value> {
  const file = await disk.open(path);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}
