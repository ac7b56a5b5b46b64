// Decodes user-supplied text in UTF-8 or UTF-16, with or without a byte order mark. Other encodings cannot be detected
// reliably, so readers of configuration files reject them and report the line.
import { isUtf8 } from "node:buffer";

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

const LINE_FEED = 0x0a;
const BYTE_ORDER_MARK = 0xfeff;

/** Invalid UTF-8 becomes U+FFFD; see `findInvalidUtf8Line`. */
export function decodeText(bytes: Uint8Array): string {
  const encoding = detectEncoding(bytes);
  if (encoding !== "utf-8") return new TextDecoder(encoding).decode(bytes);
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("utf8");
  return text.charCodeAt(0) === BYTE_ORDER_MARK ? text.slice(1) : text;
}

/** Returns the 1-based number of the first line with invalid UTF-8, or null. */
export function findInvalidUtf8Line(bytes: Uint8Array): number | null {
  if (detectEncoding(bytes) !== "utf-8" || isUtf8(bytes)) return null;
  let number = 1;
  for (let from = 0; ; number++) {
    const end = bytes.indexOf(LINE_FEED, from);
    if (end === -1 || !isUtf8(bytes.subarray(from, end))) return number;
    from = end + 1;
  }
}

/**
 * Uses the byte order mark. Without one, UTF-16 text that starts with an ASCII character has a zero in its first two
 * bytes.
 */
function detectEncoding([first, second]: Uint8Array): Encoding {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return "utf-16be";
  return "utf-8";
}
