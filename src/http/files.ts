// Serves the files of a FileSource through the LIST_FILES and READ_FILE calls, and through the legacy endpoints
// /files/browse, /files/read (a chunk as JSON) and /files/download (bytes, with Range support).
import type { IncomingMessage, ServerResponse } from "node:http";
import { basename } from "node:path";
import { READ_BYTES_DEFAULT, READ_BYTES_MAX } from "../contract/limits.ts";
import type { FileInfo } from "../contract/types.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import type { FileError, FileSource, ListedFile, OpenedFile } from "./file-source.ts";
import { FILE_NOT_FOUND, respondJson, sendText, type TextResponse, writeResponseHead } from "./responses.ts";

const NANOSECONDS_PER_MS = 1_000_000n;
const MS_PER_SECOND = 1_000;

export async function listFiles(
  source: FileSource,
  { path }: { readonly path: string },
): Promise<{ readonly file_infos: readonly FileInfo[] } | TextResponse> {
  const files = await source.list(path);
  return files.ok ? { file_infos: files.value.map(fileInfo) } : toRejection(files.error, "read");
}

function fileInfo({ path, stats, user, group }: ListedFile): FileInfo {
  const { nlink, size, mode } = stats;
  const nanoseconds = BigInt(secondsOf(stats.mtimeMs)) * NANOSECONDS_PER_MS * BigInt(MS_PER_SECOND);
  return { path, nlink, size, mtime: { nanoseconds }, mode, uid: user, gid: group };
}

export async function readFileChunk(
  source: FileSource,
  call: { readonly path: string; readonly offset: number; readonly length?: number },
): Promise<{ readonly size: number; readonly data: Uint8Array } | TextResponse> {
  const { path, offset, length = READ_BYTES_DEFAULT } = call;
  const file = await source.open(path);
  if (!file.ok) return toRejection(file.error, "read");
  const { handle, size } = file.value;
  try {
    return { size, data: await readChunk(file.value, offset, Math.min(length, READ_BYTES_MAX)) };
  } finally {
    await handle.close();
  }
}

/** @param path the legacy endpoint */
export async function handleFilesRequest(
  source: FileSource,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const query = new URL(request.url ?? "/", "http://server").searchParams;
  const filePath = query.get("path") ?? "";
  if (filePath === "") sendText(response, { status: 400, text: "Expecting 'path=value' in query.\n" });
  else if (path === "/files/browse") await browse(source, filePath, response);
  else {
    const file = await source.open(filePath);
    if (!file.ok) sendText(response, toRejection(file.error, path === "/files/read" ? "read" : "download"));
    else if (path === "/files/download") await download(file.value, basename(filePath), request, response);
    else await read(file.value, query, response).finally(() => file.value.handle.close());
  }
}

function toRejection(error: FileError, action: "read" | "download"): TextResponse {
  if (error === "missing") return FILE_NOT_FOUND;
  if (error === "forbidden") return FILE_FORBIDDEN;
  const text = error === "is-directory" ? `Cannot ${action} a directory.\n` : "Cannot browse a file.\n";
  return { status: 400, text };
}

export const FILE_FORBIDDEN: TextResponse = {
  status: 403,
  text: "No ACL or role grants you access to this file (access_sandboxes, access_mesos_logs). In a namespace, logs and files require the role developer. If it binds its members to Unix users, the task must also have your user.\n",
};

async function browse(source: FileSource, filePath: string, response: ServerResponse): Promise<void> {
  const files = await source.list(filePath);
  if (files.ok) respondJson(response, files.value.map(fileJson));
  else sendText(response, toRejection(files.error, "read"));
}

function fileJson({ path, stats, user, group }: ListedFile): object {
  const { nlink, size, mode, mtimeMs } = stats;
  return { gid: group, mode: formatMode(mode), mtime: secondsOf(mtimeMs), nlink, path, size, uid: user };
}

const TYPE_BITS = 0o170_000;
const TYPE_LETTERS: ReadonlyMap<number, string> = new Map([
  [0o040_000, "d"],
  [0o120_000, "l"],
  [0o010_000, "p"],
  [0o140_000, "s"],
  [0o060_000, "b"],
  [0o020_000, "c"],
]);

/** Formats a mode like ls: `-rw-r--r--`. */
function formatMode(mode: number): string {
  const letters = [..."rwxrwxrwx"].map((letter, i) => ((mode & (0o400 >> i)) === 0 ? "-" : letter));
  return `${TYPE_LETTERS.get(mode & TYPE_BITS) ?? "-"}${letters.join("")}`;
}

function secondsOf(ms: number): number {
  return Math.floor(ms / MS_PER_SECOND);
}

async function download(
  file: OpenedFile,
  name: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const match = /^bytes=(\d+)-$/.exec(request.headers.range ?? "");
  const start = Math.min(Number(match?.[1] ?? (await file.firstOffset?.()) ?? 0), file.size);
  response.setHeader("Content-Length", file.size - start);
  writeResponseHead(response, match === null ? 200 : 206, {
    "Content-Disposition": contentDisposition(name),
    "Content-Type": "application/octet-stream",
    ...(match === null
      ? {}
      : { "Content-Range": `bytes ${start}-${Math.max(start, file.size - 1)}/${file.size}` }),
  });
  if (start === file.size || request.method === "HEAD") {
    response.end();
    file.handle.close().catch(() => undefined);
    return;
  }
  const stream = file.handle.createReadStream({ start, end: file.size - 1 });
  stream.once("error", () => response.destroy());
  stream.once("end", () => {
    // The file was truncated during the download, so the body is shorter than Content-Length.
    if (stream.bytesRead < file.size - start) response.destroy();
  });
  response.once("close", () => stream.destroy());
  stream.pipe(response);
}

/** Uses the RFC 6266 encoding if the name has special characters. */
function contentDisposition(name: string): string {
  if (/^[\w.+-]+$/.test(name)) return `attachment; filename=${name}`;
  const encoded = encodeURIComponent(name).replace(
    /['()*]/g,
    (found) => `%${found.charCodeAt(0).toString(16)}`,
  );
  return `attachment; filename*=UTF-8''${encoded}`;
}

async function read(file: OpenedFile, query: URLSearchParams, response: ServerResponse): Promise<void> {
  const range = parseRange(query);
  if (!range.ok) {
    sendText(response, range.error);
    return;
  }
  const { offset, length } = range.value;
  if (offset === -1) {
    respondJson(response, { data: "", offset: file.size });
    return;
  }
  const bytes = await readChunk(file, offset, length);
  respondJson(response, { data: bytes.toString("utf8"), offset });
}

/** Offset -1 requests the file size, as Mesos' web UI does. The length is capped at READ_BYTES_MAX. */
function parseRange(
  query: URLSearchParams,
): Result<{ readonly offset: number; readonly length: number }, TextResponse> {
  const offset = Number(query.get("offset") ?? -1);
  const length = Number(query.get("length") ?? READ_BYTES_DEFAULT);
  if (!Number.isSafeInteger(offset) || offset < -1)
    return err({ status: 400, text: `Invalid offset: ${query.get("offset")}.\n` });
  if (!Number.isSafeInteger(length) || length < -1)
    return err({ status: 400, text: `Invalid length: ${query.get("length")}.\n` });
  return ok({ offset, length: length === -1 ? READ_BYTES_DEFAULT : Math.min(length, READ_BYTES_MAX) });
}

async function readChunk(file: OpenedFile, offset: number, length: number): Promise<Buffer> {
  const buffer = Buffer.alloc(Math.max(0, Math.min(length, file.size - offset)));
  const { bytesRead } = await file.handle.read(buffer, 0, buffer.length, offset);
  return buffer.subarray(0, bytesRead);
}
