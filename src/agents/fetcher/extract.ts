// Extracts archives and compressed files. The file name decides whether to extract; the magic bytes decide the format.
import { createReadStream } from "node:fs";
import { open } from "node:fs/promises";
import { basename } from "node:path";
import { Readable } from "node:stream";
import zlib from "node:zlib";
import { plainEnvironment, streamOutput } from "../programs/run.ts";
import { extractTar } from "./extract-tar.ts";
import { extractZip } from "./extract-zip.ts";
import type { SandboxWriter } from "./sandbox-writer.ts";

/**
 * Extracts into the sandbox root, as Mesos does.
 * @param archive absolute path
 * @param name the file's name, whose extension distinguishes a gzip file from an archive
 */
export async function extract(
  archive: string,
  name: string,
  writer: SandboxWriter,
  signal: AbortSignal,
): Promise<void> {
  const format = await detectFormat(archive);
  if (/\.gz$/.test(name) && !/\.tar\.gz$/.test(name)) {
    const content =
      format === "gzip" ? await decompress(archive, format, signal) : throwWrongFormat("gzip file");
    await writer.file(basename(name).slice(0, -".gz".length), { mode: 0o644 }, content);
  } else if (format === "zip") await extractZip(archive, writer, signal);
  else await extractTar(await decompress(archive, format, signal), writer);
}

/** Reads a file that may be compressed. */
export async function openDecompressed(path: string, signal: AbortSignal): Promise<Readable> {
  return await decompress(path, await detectFormat(path), signal);
}

type Format = "zip" | "gzip" | "bzip2" | "xz" | "zstd" | "plain";

const MAGIC: readonly (readonly [Format, string])[] = [
  ["zip", "504b0304"],
  ["zip", "504b0506"],
  ["gzip", "1f8b"],
  ["bzip2", "425a68"],
  ["xz", "fd377a585a00"],
  ["zstd", "28b52ffd"],
];
const MAGIC_BYTES = 6;

async function detectFormat(path: string): Promise<Format> {
  await using file = await open(path);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(MAGIC_BYTES), 0, MAGIC_BYTES, 0);
  const start = buffer.subarray(0, bytesRead).toString("hex");
  return MAGIC.find(([, magic]) => start.startsWith(magic))?.[0] ?? "plain";
}

async function decompress(path: string, format: Format, signal: AbortSignal): Promise<Readable> {
  if (format === "bzip2" || format === "xz")
    return Readable.from(decompressWithProgram(format, path, signal));
  const content = createReadStream(path, { signal });
  if (format === "plain" || format === "zip") return content;
  const decompressor = format === "gzip" ? zlib.createGunzip() : zlib.createZstdDecompress();
  content.on("error", (error) => decompressor.destroy(error));
  decompressor.on("close", () => content.destroy());
  return content.pipe(decompressor);
}

/** Node has no bzip2 or xz support. */
async function* decompressWithProgram(
  program: string,
  path: string,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  await using file = await open(path);
  yield* streamOutput([program, "-dc"], { env: plainEnvironment(), input: file.fd, signal });
}

function throwWrongFormat(expected: string): never {
  throw new Error(`not a ${expected}`);
}
