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
  let pending: Buffer[] = [];
  let size = 0;
  let bytesNeeded = LENGTH_BYTES;
  let isReadingLength = true;

  function take(count: number): Buffer {
    const first = pending[0];
    if (first !== undefined && first.length >= count) {
      if (first.length === count) pending.shift();
      else pending[0] = first.subarray(count);
      size -= count;
      return first.subarray(0, count);
    }
    const joined = Buffer.concat(pending, size);
    pending = size === count ? [] : [joined.subarray(count)];
    size -= count;
    return joined.subarray(0, count);
  }

  return (bytes) => {
    pending.push(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
    size += bytes.length;
    while (size >= bytesNeeded) {
      const part = take(bytesNeeded);
      if (isReadingLength) {
        bytesNeeded = part.readUInt32BE();
        if (bytesNeeded > (typeof bytesMax === "number" ? bytesMax : bytesMax())) return false;
      } else {
        bytesNeeded = LENGTH_BYTES;
        onFrame(part);
      }
      isReadingLength = !isReadingLength;
    }
    return true;
  };
}
