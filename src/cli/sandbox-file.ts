// A file of a sandbox, copied from its agent piece by piece as it comes, however long it is.
import type { IncomingMessage } from "node:http";
import type { SandboxAddress } from "../frameworks/sdk/index.ts";
import { streamFromAgent } from "./client/agents.ts";
import { AccessDeniedError, type HttpHeaders, isAccessDenied, readBody } from "./client/http.ts";

/** The agent says nothing for so long. Milliseconds. */
const SILENCE_MS_MAX = 10_000;
/** The end of a file is looked for in pieces of so many bytes, each four times the one before. */
const TAIL_BYTES_MIN = 64 * 1024;
const NEWLINE = 0x0a;

/** The agent has answered, and does not show the file: it is not there yet, or no more. */
export class NoFile extends Error {}

/**
 * From a byte on to where the file ends now.
 * @param take is waited for, so that no more is in memory than it takes
 * @returns how many bytes were taken
 * @throws NoFile, Error if the agent does not answer
 */
export async function copyFile(
  sandbox: SandboxAddress,
  name: string,
  from: number,
  take: (bytes: Uint8Array) => Promise<void> | void,
): Promise<number> {
  const path = `/files/download?${new URLSearchParams({ path: `${sandbox.path}/${name}` })}`;
  const response = await get(sandbox.agent, path, { Range: `bytes=${from}-` });
  let taken = 0;
  for await (const piece of response) {
    await take(piece as Buffer);
    taken += (piece as Buffer).length;
  }
  return taken;
}

/** Where the last lines of a file begin. @throws as copyFile does */
export async function startOfTail(sandbox: SandboxAddress, name: string, lines: number): Promise<number> {
  const size = await sizeOf(sandbox, name);
  if (lines === 0) return size;
  for (let length = TAIL_BYTES_MIN; ; length *= 4) {
    const start = Math.max(0, size - length);
    const end = await bytesFrom(sandbox, name, start, size - start);
    const at = startOfLines(end, lines);
    if (at !== null) return start + at;
    if (start === 0) return 0;
  }
}

/** Null if there are not so many in it. A line break at the end belongs to the last line. */
export function startOfLines(bytes: Uint8Array, lines: number): number | null {
  let at = bytes.at(-1) === NEWLINE ? bytes.length - 1 : bytes.length;
  for (let i = 0; i < lines; i++) {
    at = at === 0 ? -1 : bytes.lastIndexOf(NEWLINE, at - 1);
    if (at < 0) return null;
  }
  return at + 1;
}

export async function bytesFrom(
  sandbox: SandboxAddress,
  name: string,
  start: number,
  length: number,
): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  await copyFile(sandbox, name, start, (bytes) => void pieces.push(bytes));
  return Buffer.concat(pieces).subarray(0, length);
}

export async function sizeOf(sandbox: SandboxAddress, name: string): Promise<number> {
  const query = new URLSearchParams({ path: `${sandbox.path}/${name}`, offset: "-1" });
  const body = await readBody(await get(sandbox.agent, `/files/read?${query}`));
  return (JSON.parse(body.toString("utf8")) as { readonly offset: number }).offset;
}

async function get(agent: string, path: string, headers: HttpHeaders = {}): Promise<IncomingMessage> {
  const response = await streamFromAgent(agent, path, { headers, timeoutMs: SILENCE_MS_MAX });
  const { statusCode } = response;
  if (statusCode === 200 || statusCode === 206) return response;
  if (isAccessDenied(statusCode)) throw new AccessDeniedError(String(await readBody(response)).trim());
  response.resume();
  throw new NoFile(`http://${agent}${path}: ${statusCode}`);
}
