// Finds a marker in bytes, however they encode it. JSON, msgpack and protobuf store its letters unchanged.
import { createHash } from "node:crypto";
import { constants, inflateRawSync, unzipSync } from "node:zlib";

export const MARKER = "zq7marker7qz";

const DEPTH_MAX = 3;
const LENIENT = { finishFlush: constants.Z_SYNC_FLUSH };
const PLAIN = Buffer.from(MARKER);
const NEEDLES = [
  MARKER,
  MARKER.toUpperCase(),
  // UTF-16 in either byte order.
  [...MARKER].join("\0"),
  PLAIN.toString("hex"),
  PLAIN.toString("hex").toUpperCase(),
  createHash("sha256").update(MARKER).digest("hex"),
  ...[0, 1, 2].map((offset) => PLAIN.toString("base64", offset, offset + 9)),
];

export function hasMarker(bytes: Uint8Array, depth = 0): boolean {
  const text = Buffer.from(bytes).toString("latin1");
  if (NEEDLES.some((needle) => text.includes(needle))) return true;
  if (depth === DEPTH_MAX) return false;
  const runs = [...new Set(text.match(/[A-Za-z0-9+/]{16,}/g))].filter(
    (run) => /\d|[A-Z]{2}/.test(run) && /[A-Z]/.test(run),
  );
  // The length before a string may look like base64 too.
  const decoded = runs.flatMap((run) =>
    [0, 1, 2, 3].map((skipped) => Buffer.from(run.slice(skipped), "base64")),
  );
  return [...decoded, ...decompress(bytes)].some((inner) => hasMarker(inner, depth + 1));
}

function decompress(bytes: Uint8Array): readonly Uint8Array[] {
  const hasHeader = bytes[0] === 0x1f || bytes[0] === 0x78;
  try {
    return [(hasHeader ? unzipSync : inflateRawSync)(bytes, LENIENT)];
  } catch {
    return [];
  }
}
