// Length-prefixed framing: a four-byte big-endian length, then that many bytes. Used for connections from agents and
// between masters.

const LENGTH_BYTES = 4;

/** Returns the length prefix for a frame. */
export function frameLength(frame: Uint8Array): Uint8Array {
  const length = Buffer.allocUnsafe(LENGTH_BYTES);
  length.writeUInt32BE(frame.byteLength, 0);
  return length;
}

/** Returns the length prefix and the frame in one buffer. */
export function encodeFrame(frame: Uint8Array): Uint8Array {
  return encodeFrames([frame]);
}

/** Returns all frames, each with its length prefix, in one buffer. */
export function encodeFrames(frames: readonly Uint8Array[]): Uint8Array {
  let size = LENGTH_BYTES * frames.length;
  for (const { byteLength } of frames) size += byteLength;
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const frame of frames) {
    at = bytes.writeUInt32BE(frame.byteLength, at);
    bytes.set(frame, at);
    at += frame.byteLength;
  }
  return bytes;
}

/**
 * Splits a byte stream into frames, which may share memory with the input. The returned function returns false when a
 * frame is too long, and must not be called again after that.
 * @param bytesMax the size limit of one frame; a function is evaluated for each frame
 */
export function createFrameReader(
  bytesMax: number | (() => number),
  onFrame: (frame: Uint8Array) => void,
): (bytes: Uint8Array) => boolean {
  /** The start of an incomplete length prefix or frame. */
  let pending: Buffer[] = [];
  let pendingBytes = 0;
  let bytesNeeded = LENGTH_BYTES;
  let isReadingLength = true;

  function consume(bytes: Buffer, start: number, end: number): boolean {
    isReadingLength = !isReadingLength;
    if (isReadingLength) {
      bytesNeeded = LENGTH_BYTES;
      onFrame(bytes.subarray(start, end));
      return true;
    }
    bytesNeeded = bytes.readUInt32BE(start);
    return bytesNeeded <= (typeof bytesMax === "number" ? bytesMax : bytesMax());
  }

  function consumePending(last: Buffer): boolean {
    const joined = Buffer.concat([...pending, last]);
    pending = [];
    pendingBytes = 0;
    return consume(joined, 0, joined.length);
  }

  return (input) => {
    const bytes = Buffer.isBuffer(input) ? input : Buffer.from(input.buffer, input.byteOffset, input.length);
    let at = 0;
    while (pendingBytes + bytes.length - at >= bytesNeeded) {
      const start = at;
      at += bytesNeeded - pendingBytes;
      const isValid =
        pendingBytes === 0 ? consume(bytes, start, at) : consumePending(bytes.subarray(start, at));
      if (!isValid) return false;
    }
    if (at < bytes.length) pending.push(bytes.subarray(at));
    pendingBytes += bytes.length - at;
    return true;
  };
}
