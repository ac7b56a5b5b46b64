// UUIDs are bytes on the wire, and lowercase hex without dashes in the state.

const UUID_BYTES = 16;
const VERSION_MAX = 5;

export function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("hex");
}

export function bytesOf(hex: string): Uint8Array {
  return new Uint8Array(Buffer.from(hex, "hex"));
}

/** Applies Mesos' check for a status UUID: 16 bytes with a known version. */
export function isUuid(bytes: Uint8Array): boolean {
  const version = (bytes[6] ?? 0) >> 4;
  return bytes.byteLength === UUID_BYTES && version >= 1 && version <= VERSION_MAX;
}
