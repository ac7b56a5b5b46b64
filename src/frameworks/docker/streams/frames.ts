// Docker's format for output: raw bytes for a terminal, and otherwise frames with the stream and the length.
import type { ServerResponse } from "node:http";
import type { Writable } from "node:stream";
import type { LogStream } from "../../../contract/task-logs.ts";
import { firstEvent } from "../../../http/first-event.ts";
import { onAccessUnconfirmed } from "../../../http/open-responses.ts";

/** Clients report the text of an `error` frame as an error of the daemon. */
const STREAM_NUMBERS = { stdout: 1, stderr: 2, error: 3 } as const;
const HEADER_BYTES = 8;
const MULTIPLEXED_SINCE = 42;

export const RAW_STREAM = "application/vnd.docker.raw-stream";

export function streamContentType(hasTerminal: boolean, version: number): string {
  return hasTerminal || version < MULTIPLEXED_SINCE
    ? RAW_STREAM
    : "application/vnd.docker.multiplexed-stream";
}

export function encodeOutput(
  hasTerminal: boolean,
  stream: LogStream | "error",
  bytes: Uint8Array,
): Uint8Array {
  if (hasTerminal) return bytes;
  const frame = Buffer.allocUnsafe(HEADER_BYTES + bytes.length);
  frame.writeUInt32LE(STREAM_NUMBERS[stream], 0);
  frame.writeUInt32BE(bytes.length, 4);
  frame.set(bytes, HEADER_BYTES);
  return frame;
}

/** @param client the hijacked connection, if there is one */
export function reportUnconfirmedAccess(
  response: ServerResponse,
  hasTerminal: boolean,
  client: Writable = response,
): void {
  onAccessUnconfirmed(response, (reason) =>
    client.write(encodeOutput(hasTerminal, "error", Buffer.from(`${reason}\r\n`))),
  );
}

/** Waits for a slow client. Discards the bytes if the client is gone. */
export async function send(client: Writable, bytes: Uint8Array): Promise<void> {
  if (client.destroyed || client.writableEnded || bytes.length === 0) return;
  if (!client.write(bytes)) await firstEvent(client, ["drain", "close", "finish"]);
}
