/** Views a Buffer as a plain Uint8Array, whose `slice` copies. Shares the memory. */
export function plainBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
}
