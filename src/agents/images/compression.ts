// Detects and undoes the compression of archives and layers.
import { pipeline, Readable, type Transform } from "node:stream";
import zlib from "node:zlib";
import { ImageRefusal } from "./local-images.ts";

const MAGIC_NUMBERS = {
  gzip: "1f8b08",
  zstd: "28b52ffd",
  bzip2: "425a68..314159",
  xz: "fd377a585a00",
} as const;
export const MAGIC_BYTES = 8;

export function compressionOf(head: Uint8Array): string | undefined {
  const hex = Buffer.from(head.subarray(0, MAGIC_BYTES)).toString("hex");
  return Object.entries(MAGIC_NUMBERS).find(([, magic]) => new RegExp(`^${magic}`).test(hex))?.[0];
}

export async function* decompress(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks = input[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < MAGIC_BYTES) {
    const next = await chunks.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  const compression = compressionOf(head);
  if (compression === undefined) return yield* prepend(head, chunks);
  const decompressor = decompressorFor(compression);
  try {
    yield* pipeline(
      Readable.from(prepend(head, chunks), { objectMode: false }),
      decompressor,
      () => undefined,
    );
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    throw /^Z(STD)?_/.test(code)
      ? new ImageRefusal(400, `The ${compression} data is invalid: ${message}`)
      : error;
  }
}

function decompressorFor(compression: string): Transform {
  if (compression === "gzip") return zlib.createGunzip({ chunkSize: 256 * 1024 });
  if (compression === "zstd") return zlib.createZstdDecompress();
  throw new ImageRefusal(400, `This agent does not support ${compression} compression: use gzip or none`);
}

/** Ending the result early leaves `rest` open, so that an HTTP request can still get its response. */
export async function* prepend(
  head: Uint8Array,
  rest: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  if (head.length > 0) yield head;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}
