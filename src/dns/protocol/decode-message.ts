// Decodes untrusted DNS messages. A header may claim more records than the message can hold, and the decoder would
// allocate memory for all of them.
import { type DecodedPacket, decode } from "dns-packet";

export type DnsMessage = DecodedPacket & { readonly opcode?: string; readonly rcode?: string };

export const HEADER_BYTES = 12;
/** The root name, a type and a class. */
const QUESTION_BYTES_MIN = 5;
/** The header offsets of the question, answer, authority and additional counts. */
const COUNT_OFFSETS = [4, 6, 8, 10];

/** Returns null for a malformed message. */
export function decodeDnsMessage(bytes: Buffer): DnsMessage | null {
  if (bytes.length < HEADER_BYTES) return null;
  const claimed = COUNT_OFFSETS.reduce((sum, at) => sum + bytes.readUInt16BE(at), 0);
  if (claimed * QUESTION_BYTES_MIN > bytes.length - HEADER_BYTES) return null;
  try {
    return decode(bytes);
  } catch {
    return null;
  }
}
