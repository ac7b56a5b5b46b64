// An opaque encoded message, stored as a string with one character (U+0000 to U+00FF) per byte. V8 stores such a string
// as a single heap object, which takes half the memory of a byte array and little garbage collection time. A cluster
// may hold a million of them.

declare const encoded: unique symbol;

/** Protobuf bytes, one character per byte. */
export type EncodedMessage = string & { readonly [encoded]: true };

/**
 * A task's TaskInfo as commands, events, the state and effects hold it. Only src/contract decodes it (`taskInfoOf`).
 *
 * It is encoded, except for a task with a custom executor: formats 3 to 7 store that TaskInfo as a plain object, with
 * allocation_info and framework_id filled in. The state digest covers the object's bytes, including its key order, which a
 * protobuf round trip would lose. Encoding it therefore needs a new log format.
 */
export type StoredTaskInfo = EncodedMessage | { readonly [field: string]: unknown };

/** A number of call arguments that is safe on every platform. */
const CHUNK_LENGTH = 8_192;

export function toEncodedMessage(bytes: Uint8Array): EncodedMessage {
  let text = "";
  for (let offset = 0; offset < bytes.length; offset += CHUNK_LENGTH) {
    const chunk = bytes.length <= CHUNK_LENGTH ? bytes : bytes.subarray(offset, offset + CHUNK_LENGTH);
    text += Reflect.apply(String.fromCharCode, null, chunk);
  }
  return text as EncodedMessage;
}

export function encodedMessageBytes(encoded: EncodedMessage): Uint8Array {
  const bytes = new Uint8Array(encoded.length);
  for (let offset = 0; offset < bytes.length; offset++) bytes[offset] = encoded.charCodeAt(offset);
  return bytes;
}

/** Decodes a string field of an encoded message. Bytes that are not UTF-8 stay as they are. */
export function decodeUtf8(bytes: string): string {
  if (!/[\x80-\xff]/.test(bytes)) return bytes;
  try {
    return decodeURIComponent(
      bytes.replace(/[%\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`),
    );
  } catch {
    return bytes;
  }
}
