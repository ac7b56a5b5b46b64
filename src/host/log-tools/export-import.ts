// Exports a master's log (segments, snapshots, archive and hard state) to a single file and imports it again, for
// migration and backup. The format is in docs/internals/log-format.md.
//
// The master may keep running during an export. Growing files are copied up to their initial length, so the last batch
// may be truncated; opening the log treats that as a torn write. All files are opened before any is read, so that they
// stay readable if they are deleted.

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { fchmodSync, fstatSync } from "node:fs";
import { type FileHandle, lstat, mkdir, open, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { ByteReader } from "../../contract/uploads/byte-reader.ts";
import { moveIntoPlace, syncDir } from "../../files/replace.ts";
import { hasCode } from "../../kernel/errors.ts";
import { isObject } from "../../kernel/is-object.ts";
import {
  ChunkCompressor,
  type Compressor,
  crc32c,
  decompressChunks,
  LogCorruptionError,
} from "../../log/index.ts";
import { FAILURES_FILE } from "../daemons/failure-counts.ts";
import { compressors } from "../node/compression.ts";
import { PRIVATE_DIR_MODE, PRIVATE_FILE_MODE } from "../node/disk.ts";
import { RESERVE_FILE } from "../node/disk-reserve.ts";
import { BUNDLE_FILE, LOG_DIR } from "./log-dir.ts";

const HEADER_BYTES = 32;
const MAGIC = "TEPUIEXP";
const VERSION = 1;
/** The same layout. Earlier releases refuse this version, so they cannot restore a cluster from placeholders. */
const BUNDLE_VERSION = 2;
const SUFFIX_AT = 12;
const SUFFIX_BYTES = 8;
const MANIFEST_BYTES_MAX = 64 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;
const OPEN_ATTEMPTS_MAX = 20;
/** A valid path of a log or archive file. It cannot escape the directory. */
const VALID_PATH = /^(archive\/)?[0-9a-zA-Z][0-9a-zA-Z.-]*$/;

interface ManifestFile {
  /** Relative to the log directory. */
  readonly path: string;
  readonly bytes: number;
}

interface OpenFile extends ManifestFile {
  readonly handle: FileHandle;
}

interface Manifest {
  readonly files: readonly ManifestFile[];
  /** Identifies the export, so that masters restored from the same file form one cluster. Absent in old exports. */
  readonly id?: string;
  /** The master was running, so its vote may have changed since. */
  readonly isLive?: boolean;
}

export interface LogExportSummary {
  readonly files: number;
  /** Uncompressed. */
  readonly bytes: number;
  /** The export's id; "" for old exports. */
  readonly id: string;
}

export interface ExportOptions {
  readonly omitsArchive?: boolean;
  /** Fails the export if it rejects. */
  beforeWrite?(bytes: number): Promise<void>;
}

/**
 * Writes to a `.partial` file and renames it once it is durable. The partial file is removed on failure.
 * @param file the path, or "-" for standard output
 * @param signal aborts the export
 * @param isLive the master is running
 */
export async function exportLog(
  dataDirectory: string,
  file: string,
  signal?: AbortSignal,
  isLive = false,
  { omitsArchive = false, beforeWrite }: ExportOptions = {},
): Promise<LogExportSummary> {
  const dir = join(dataDirectory, LOG_DIR);
  const out = await openOutput(file);
  const opened = await openAll(dir, omitsArchive).catch(async (error: unknown) => {
    await out.discard();
    throw error;
  });
  const [compressor] = compressors();
  const files = opened.map(({ path, bytes }) => ({ path, bytes }));
  const manifest = { files, id: randomUUID(), ...(isLive ? { isLive } : {}) };
  try {
    const write = async (bytes: Uint8Array): Promise<void> => {
      signal?.throwIfAborted();
      await beforeWrite?.(bytes.length);
      await out.write(bytes);
    };
    await write(encodeHeader(compressor, isBundle(manifest) ? BUNDLE_VERSION : VERSION));
    await packAll(new ChunkCompressor(compressor, write), manifest, opened);
    await out.finish();
  } catch (error) {
    await out.discard();
    throw error;
  } finally {
    await closeAll(opened);
  }
  return summaryOf(manifest);
}

async function packAll(
  chunkCompressor: ChunkCompressor,
  manifest: Manifest,
  opened: readonly OpenFile[],
): Promise<void> {
  const bytes = new TextEncoder().encode(JSON.stringify(manifest));
  await chunkCompressor.write(lengthPrefix(bytes));
  await chunkCompressor.write(bytes);
  for (const each of opened) await packFile(chunkCompressor, each);
  await chunkCompressor.finish();
}

/** Retries if a running master deletes a file between listing and opening. */
async function openAll(dir: string, omitsArchive: boolean): Promise<readonly OpenFile[]> {
  for (let attempt = 1; ; attempt++) {
    const opened: OpenFile[] = [];
    try {
      for (const path of await listFiles(dir, omitsArchive)) {
        const handle = await open(join(dir, path), "r");
        opened.push({ path, handle, bytes: (await handle.stat()).size });
      }
    } catch (error) {
      await closeAll(opened);
      if (attempt < OPEN_ATTEMPTS_MAX && hasCode(error, "ENOENT")) continue;
      throw error;
    }
    if (opened.length === 0) throw new Error(`${dir} contains no log`);
    return opened;
  }
}

async function closeAll(opened: readonly OpenFile[]): Promise<void> {
  await Promise.all(opened.map(({ handle }) => handle.close()));
}

/**
 * Leaves nothing behind on failure.
 * @param signal aborts the import
 * @param transform modifies the log before it is moved into place; without it the log keeps the old master's identity
 * @throws LogCorruptionError if the file is corrupt; Error if the directory is not empty
 */
export async function importLog(
  file: string,
  dataDirectory: string,
  signal?: AbortSignal,
  transform?: (dir: string, summary: LogExportSummary) => Promise<void>,
): Promise<LogExportSummary> {
  await mkdir(dataDirectory, { recursive: true });
  const existing = (await readdir(dataDirectory)).filter(
    (name) => !name.startsWith("lock") && name !== FAILURES_FILE && name !== RESERVE_FILE,
  );
  if (existing.length > 0)
    throw new Error(`${dataDirectory} is not empty: a log can only be imported into a new directory`);
  const partial = join(dataDirectory, `${LOG_DIR}.importing`);
  try {
    const manifest = await unpackExport(file, partial, signal);
    if (isBundle(manifest))
      throw new Error(
        `${file} is a support bundle, whose commands and variables are placeholders: a cluster needs a backup or an export`,
      );
    const summary = summaryOf(manifest);
    if (manifest.isLive === true && transform === undefined)
      throw new Error(
        `${file} was exported from a running master, whose vote may have changed since: create a new cluster from it with tepui restore`,
      );
    await transform?.(partial, summary);
    await rename(partial, join(dataDirectory, LOG_DIR));
    await syncDir(dataDirectory);
    return summary;
  } catch (error) {
    await rm(partial, { recursive: true, force: true });
    throw error;
  }
}

/** Writes the files of the log directory to `dir`. @throws LogCorruptionError */
export async function unpackExport(file: string, dir: string, signal?: AbortSignal): Promise<Manifest> {
  const source = await open(file, "r");
  try {
    const readAt = async (offset: number, length: number): Promise<Uint8Array> => {
      signal?.throwIfAborted();
      const { bytesRead, buffer } = await source.read(new Uint8Array(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    };
    const compressor = decodeHeader(file, await readAt(0, HEADER_BYTES));
    const mismatch = (how: string) =>
      new LogCorruptionError(file, 0, `the content is ${how} than its manifest states`);
    const chunks = decompressChunks(file, readAt, compressor, HEADER_BYTES);
    const content = new ByteReader(chunks, () => mismatch("shorter"));
    const manifest = await readManifest(file, content);
    await mkdir(join(dir, "archive"), { recursive: true, mode: PRIVATE_DIR_MODE });
    for (const each of manifest.files) await unpackFile(content, join(dir, each.path), each.bytes);
    if (!(await content.isAtEnd())) throw mismatch("longer");
    await syncDir(join(dir, "archive"));
    await syncDir(dir);
    return manifest;
  } finally {
    await source.close();
  }
}

async function readManifest(file: string, content: ByteReader): Promise<Manifest> {
  const length = (await content.whole(4)).readUInt32LE();
  if (length > MANIFEST_BYTES_MAX) throw new LogCorruptionError(file, 0, "the manifest is too long");
  const value: unknown = JSON.parse(new TextDecoder().decode(await content.whole(length)));
  const { files, id, isLive } = isObject(value) ? value : {};
  if (!Array.isArray(files) || !files.every(isManifestFile))
    throw new LogCorruptionError(file, 0, "the manifest is malformed");
  return { files, ...(typeof id === "string" ? { id } : {}), isLive: isLive === true };
}

function isBundle({ files }: Manifest): boolean {
  return files.some(({ path }) => path === BUNDLE_FILE);
}

function isManifestFile(value: unknown): value is ManifestFile {
  const { path, bytes } = isObject(value) ? value : {};
  return (
    typeof path === "string" && VALID_PATH.test(path) && Number.isSafeInteger(bytes) && Number(bytes) >= 0
  );
}

/** Excludes temporary and quarantined files. */
async function listFiles(dir: string, omitsArchive: boolean): Promise<readonly string[]> {
  const listed: string[] = [];
  const archived = omitsArchive ? [] : await readdir(join(dir, "archive")).catch(() => []);
  for (const path of [...(await readdir(dir)), ...archived.map((name) => `archive/${name}`)]) {
    const found = await stat(join(dir, path));
    if (!found.isFile() || !VALID_PATH.test(path) || /\.(tmp|damaged)$/.test(path)) continue;
    listed.push(path);
  }
  return listed.sort();
}

async function packFile(chunkCompressor: ChunkCompressor, { path, bytes, handle }: OpenFile): Promise<void> {
  for (let at = 0; at < bytes;) {
    const length = Math.min(READ_BYTES, bytes - at);
    const { bytesRead, buffer } = await handle.read(new Uint8Array(length), 0, length, at);
    if (bytesRead === 0) throw new Error(`${path} was truncated while it was being read: try again`);
    await chunkCompressor.write(buffer.subarray(0, bytesRead));
    at += bytesRead;
  }
}

async function unpackFile(content: ByteReader, path: string, bytes: number): Promise<void> {
  const file = await open(path, "wx", PRIVATE_FILE_MODE);
  try {
    for await (const part of content.parts(bytes)) await file.writeFile(part);
    await file.sync();
  } finally {
    await file.close();
  }
}

function encodeHeader(compressor: Compressor, version: number): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  bytes.set(new TextEncoder().encode(MAGIC));
  view.setUint32(8, version, true);
  bytes.set(new TextEncoder().encode(compressor.suffix), SUFFIX_AT);
  view.setUint32(HEADER_BYTES - 4, crc32c(bytes, 0, HEADER_BYTES - 4), true);
  return bytes;
}

function decodeHeader(file: string, bytes: Uint8Array): Compressor {
  const text = new TextDecoder();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.length < HEADER_BYTES || text.decode(bytes.subarray(0, 8)) !== MAGIC)
    throw new LogCorruptionError(file, 0, "not an exported log");
  if (view.getUint32(HEADER_BYTES - 4, true) !== crc32c(bytes, 0, HEADER_BYTES - 4))
    throw new LogCorruptionError(file, 0, "header checksum mismatch");
  const version = view.getUint32(8, true);
  if (version !== VERSION && version !== BUNDLE_VERSION)
    throw new Error(`${file} has version ${version}, this program reads ${VERSION} and ${BUNDLE_VERSION}`);
  const suffix = text.decode(bytes.subarray(SUFFIX_AT, SUFFIX_AT + SUFFIX_BYTES)).replace(/\0+$/, "");
  const compressor = compressors().find((each) => each.suffix === suffix);
  if (compressor === undefined) throw new Error(`this Node.js cannot read ${suffix}; use 22.15 or newer`);
  return compressor;
}

function lengthPrefix(bytes: Uint8Array): Uint8Array {
  const head = new Uint8Array(4);
  new DataView(head.buffer).setUint32(0, bytes.length, true);
  return head;
}

interface Output {
  write(bytes: Uint8Array): Promise<void>;
  /** Syncs the file and gives it its final name. */
  finish(): Promise<void>;
  /** Removes the partial file. Called instead of `finish`. */
  discard(): Promise<void>;
}

async function openOutput(file: string): Promise<Output> {
  const noop = async (): Promise<void> => undefined;
  if (file === "-") {
    restrictStdout();
    return { write: writeToStdout, finish: noop, discard: noop };
  }
  if (await exists(file)) throw new Error(`${file} already exists`);
  if (!(await exists(dirname(file)))) throw new Error(`the directory ${dirname(file)} does not exist`);
  // A new file, because an existing one would keep its mode and its readers.
  const partial = `${file}.${randomUUID().slice(0, 8)}.partial`;
  const handle = await open(partial, "wx", PRIVATE_FILE_MODE);
  return {
    write: (bytes) => handle.writeFile(bytes),
    async finish() {
      await handle.close();
      if (await exists(file)) throw new Error(`${file} was created by another process during the export`);
      await moveIntoPlace(partial, file);
    },
    async discard() {
      await handle.close().catch(() => undefined);
      await rm(partial, { force: true });
    },
  };
}

/** A shell creates the target of a redirection with its own umask. */
function restrictStdout(): void {
  try {
    if (fstatSync(process.stdout.fd).isFile()) fchmodSync(process.stdout.fd, PRIVATE_FILE_MODE);
  } catch (error) {
    // Another user's file, or a file system without modes.
    if (!hasCode(error, "EPERM", "ENOTSUP")) throw error;
  }
}

function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    () => false,
  );
}

async function writeToStdout(bytes: Uint8Array): Promise<void> {
  if (!process.stdout.write(bytes)) await once(process.stdout, "drain");
}

function summaryOf({ files, id = "" }: Manifest): LogExportSummary {
  return { files: files.length, bytes: files.reduce((sum, { bytes }) => sum + bytes, 0), id };
}
