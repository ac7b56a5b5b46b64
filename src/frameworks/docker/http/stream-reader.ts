// Reads the first bytes of a stream, and leaves the rest to the next reader.
import type { Readable } from "node:stream";

/** @returns undefined if the stream ends first */
export function readBytes(stream: Readable, length: number): Promise<Buffer | undefined> {
  if (length === 0) return Promise.resolve(Buffer.alloc(0));
  return readPrefix(stream, (bytes) => (bytes.length >= length ? length : undefined));
}

/** @returns the line without its end; undefined if the stream ends first or the line is too long */
export async function readLine(stream: Readable, bytesMax: number): Promise<string | undefined> {
  const bytes = await readPrefix(stream, (soFar) => {
    const end = soFar.subarray(0, bytesMax).indexOf("\n");
    if (end >= 0) return end + 1;
    return soFar.length >= bytesMax ? 0 : undefined;
  });
  return bytes === undefined || bytes.length === 0 ? undefined : bytes.toString().trimEnd();
}

/** @param lengthIn returns the length of the prefix, or undefined if it needs more bytes */
function readPrefix(
  stream: Readable,
  lengthIn: (bytes: Buffer) => number | undefined,
): Promise<Buffer | undefined> {
  return new Promise((resolve) => {
    let bytes = Buffer.alloc(0);
    const finish = (prefix?: Buffer): void => {
      stream.off("readable", onReadable).off("end", onEnd).off("close", onEnd);
      resolve(prefix);
    };
    const onEnd = (): void => finish();
    const onReadable = (): void => {
      const chunk = stream.read() as Buffer | null;
      if (chunk === null) return;
      bytes = Buffer.concat([bytes, chunk]);
      const length = lengthIn(bytes);
      if (length === undefined) return;
      finish(bytes.subarray(0, length));
      if (length < bytes.length) stream.unshift(bytes.subarray(length));
    };
    if (stream.destroyed || stream.readableEnded) finish();
    else stream.on("readable", onReadable).once("end", onEnd).once("close", onEnd);
  });
}
