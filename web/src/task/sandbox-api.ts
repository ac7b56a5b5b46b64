// Lists and reads sandbox files through the agent's API.
import { apiFetch } from "../api/credential.ts";
import { HttpError, operatorCall, proxyUrl } from "../api/proxy.ts";
import { fromBase64 } from "./bytes.ts";

interface DirEntry {
  readonly name: string;
  readonly isDir: boolean;
  readonly size: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
}

interface FileInfo {
  readonly path: string;
  readonly size?: number;
  readonly mode?: number;
  readonly mtime?: { readonly nanoseconds: number };
}

const S_IFMT = 0o170_000;
const S_IFDIR = 0o040_000;
const NANOSECONDS_PER_MS = 1_000_000;

/** Sorts directories first. */
export async function listFiles(agentId: string, dir: string): Promise<readonly DirEntry[]> {
  type Body = { list_files: { file_infos?: readonly FileInfo[] } };
  const { list_files } = await operatorCall<Body>(`agents/${agentId}`, "LIST_FILES", { path: dir });
  const entries = (list_files.file_infos ?? []).map(({ path, size = 0, mode = 0, mtime }) => ({
    name: path.split("/").at(-1) ?? path,
    isDir: (mode & S_IFMT) === S_IFDIR,
    size,
    modifiedAt: (mtime?.nanoseconds ?? 0) / NANOSECONDS_PER_MS,
  }));
  return entries.sort((a, b) => Number(b.isDir) - Number(a.isDir));
}

export interface FileChunk {
  /** The size of the whole file. */
  readonly size: number;
  readonly bytes: Uint8Array;
}

export async function readFile(
  agentId: string,
  path: string,
  offset: number,
  length: number,
): Promise<FileChunk> {
  type Body = { read_file: { size: number; data?: string } };
  const { read_file } = await operatorCall<Body>(`agents/${agentId}`, "READ_FILE", { path, offset, length });
  return { size: read_file.size, bytes: fromBase64(read_file.data ?? "") };
}

/** Returns the sizes that `stdout` and `stderr` had at a time, in milliseconds since the epoch. */
export async function outputSizesAt(
  agentId: string,
  sandbox: string,
  until: number,
): Promise<{ readonly stdout: number; readonly stderr: number }> {
  const query = new URLSearchParams({ path: sandbox, until: String(until), tail: "0" });
  const response = await apiFetch(proxyUrl(`agents/${agentId}/tepui/v1/agent/logs?${query}`));
  if (!response.ok) throw new HttpError(response.status, await response.text());
  // Without lines, the response only says where it starts.
  return (await response.json()).start;
}
