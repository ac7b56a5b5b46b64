// Streams a sandbox file of any size from its agent.
import type { IncomingMessage } from "node:http";
import type { SandboxAddress } from "../../frameworks/sdk/index.ts";
import { streamFromAgent } from "./agents.ts";
import { AccessDeniedError, type HttpHeaders, isAccessDenied, readBody } from "./http.ts";

/** Idle timeout of requests to the agent. */
const IDLE_TIMEOUT_MS = 10_000;
/** Initial size of the chunk searched for the last lines. It quadruples on each attempt. */
const TAIL_BYTES_MIN = 64 * 1024;
const NEWLINE = 0x0a;

/** The agent responded, but the file does not exist yet or was removed. */
export class FileNotFoundError extends Error {
  /** The body of the agent's response. */
  readonly body: string;

  constructor(message: string, body: string) {
    super(message);
    this.body = body;
  }
}

/**
 * Copies a file from an offset to its current end.
 * @param write is awaited, which provides backpressure
 * @returns the number of bytes copied
 * @throws FileNotFoundError, or Error if the agent does not respond
 */
export async function copyFile(
  sandbox: SandboxAddress,
  name: string,
  from: number,
  write: (bytes: Uint8Array) => Promise<void> | void,
): Promise<number> {
  const path = `/files/download?${new URLSearchParams({ path: `${sandbox.path}/${name}` })}`;
  const response = await getFromAgent(sandbox.agent, path, { Range: `bytes=${from}-` });
  let copied = 0;
  for await (const chunk of response) {
    await write(chunk as Buffer);
    copied += (chunk as Buffer).length;
  }
  return copied;
}

/** Returns the offset of the last lines of a file. @throws the same errors as copyFile */
export async function startOfTail(sandbox: SandboxAddress, name: string, lines: number): Promise<number> {
  const size = await fetchFileSize(sandbox, name);
  if (lines === 0) return size;
  for (let length = TAIL_BYTES_MIN; ; length *= 4) {
    const start = Math.max(0, size - length);
    const end = await readRange(sandbox, name, start, size - start);
    const at = startOfLines(end, lines);
    if (at !== null) return start + at;
    if (start === 0) return 0;
  }
}

/** Returns null if there are too few lines. A trailing newline belongs to the last line. */
export function startOfLines(bytes: Uint8Array, lines: number): number | null {
  let at = bytes.at(-1) === NEWLINE ? bytes.length - 1 : bytes.length;
  for (let i = 0; i < lines; i++) {
    at = at === 0 ? -1 : bytes.lastIndexOf(NEWLINE, at - 1);
    if (at < 0) return null;
  }
  return at + 1;
}

export async function readRange(
  sandbox: SandboxAddress,
  name: string,
  start: number,
  length: number,
): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  await copyFile(sandbox, name, start, (bytes) => void chunks.push(bytes));
  return Buffer.concat(chunks).subarray(0, length);
}

export async function fetchFileSize(sandbox: SandboxAddress, name: string): Promise<number> {
  const query = new URLSearchParams({ path: `${sandbox.path}/${name}`, offset: "-1" });
  const body = await readBody(await getFromAgent(sandbox.agent, `/files/read?${query}`));
  return (JSON.parse(body.toString("utf8")) as { readonly offset: number }).offset;
}

/** @throws the same errors as copyFile */
export async function getFromAgent(
  agent: string,
  path: string,
  headers: HttpHeaders = {},
  signal?: AbortSignal,
): Promise<IncomingMessage> {
  const response = await streamFromAgent(agent, path, { headers, timeoutMs: IDLE_TIMEOUT_MS, signal });
  const { statusCode } = response;
  if (statusCode === 200 || statusCode === 206) return response;
  if (isAccessDenied(statusCode)) throw new AccessDeniedError(String(await readBody(response)).trim());
  throw new FileNotFoundError(`http://${agent}${path}: ${statusCode}`, String(await readBody(response)));
}
