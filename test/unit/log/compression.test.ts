// Chunked compression round-trips, and detects any changed or missing byte.
import zlib from "node:zlib";
import { describe, expect, it } from "vitest";
import { compressors } from "../../../src/host/node/compression.ts";
import {
  ChunkCompressor,
  type Compressor,
  decompressChunks,
  LogCorruptionError,
} from "../../../src/log/index.ts";
import { fc } from "../../support/seeded.ts";

const mebibyte = 1024 * 1024;

async function compressAll(compressor: Compressor, chunks: readonly Uint8Array[]): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  const chunkCompressor = new ChunkCompressor(compressor, async (bytes) => void parts.push(bytes));
  for (const chunk of chunks) await chunkCompressor.write(chunk);
  await chunkCompressor.finish();
  return Buffer.concat(parts);
}

async function decompressAll(compressor: Compressor, bytes: Uint8Array): Promise<Buffer> {
  const readAt = async (offset: number, length: number): Promise<Uint8Array> =>
    bytes.subarray(offset, offset + length);
  const parts: Uint8Array[] = [];
  for await (const part of decompressChunks("file", readAt, compressor)) parts.push(part);
  return Buffer.concat(parts);
}

function bytesOf(length: number): Uint8Array {
  return new Uint8Array(length).map((_, at) => (at * at) % 251);
}

describe.each(compressors())("bytes compressed as $suffix", (compressor) => {
  it("round-trip with any chunk sizes", async () => {
    const lengths = fc.array(fc.oneof(fc.nat(100), fc.integer({ min: mebibyte - 2, max: mebibyte + 2 })), {
      maxLength: 3,
    });
    await fc.assert(
      fc.property(lengths, async (chunks) => {
        const raw = chunks.map(bytesOf);
        const again = await decompressAll(compressor, await compressAll(compressor, raw));
        expect(Buffer.compare(again, Buffer.concat(raw))).toBe(0);
      }),
      { numRuns: 8 },
    );
  });

  it("are rejected if any bit is flipped or the end is missing", async () => {
    const whole = await compressAll(compressor, [bytesOf(700), bytesOf(mebibyte)]);
    for (let at = 0; at < whole.length; at += Math.max(1, Math.floor(whole.length / 150))) {
      const flipped = whole.slice();
      flipped[at] = (flipped[at] as number) ^ (1 << (at % 8));
      await expect(decompressAll(compressor, flipped), `byte ${at}`).rejects.toBeInstanceOf(
        LogCorruptionError,
      );
      await expect(decompressAll(compressor, whole.subarray(0, at))).rejects.toBeInstanceOf(
        LogCorruptionError,
      );
    }
  });
});

it("zstd frames follow the chunk headers as the format specifies", async () => {
  const [best] = compressors();
  const whole = await compressAll(best, [bytesOf(100)]);
  const view = new DataView(whole.buffer, whole.byteOffset, whole.byteLength);
  expect([view.getUint32(0, true), view.getUint32(4, true), view.getUint32(12, true)]).toEqual([
    0x184d2a5e, 16, 100,
  ]);
  const frame = whole.subarray(24, 24 + view.getUint32(8, true));
  const plain = best.suffix === ".zst" ? zlib.zstdDecompressSync(frame) : zlib.gunzipSync(frame);
  expect([...plain]).toEqual([...bytesOf(100)]);
});
