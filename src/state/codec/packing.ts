// Serialization for the log and snapshots: msgpack with inline record definitions, so field names appear once per
// packed value. No state is shared between calls, so equal values with equal field order give the same bytes on every
// machine. Maps keep their order; byte arrays and bigints keep their type.
import { Packr, RESERVE_START_SPACE } from "msgpackr";

const packr = new Packr({
  useRecords: true,
  mapsAsObjects: false,
  variableMapSize: true,
  copyBuffers: true,
  useBigIntExtension: true,
  moreTypes: false,
});

export function packValue(value: unknown): Uint8Array {
  const packed = packr.pack(value);
  return new Uint8Array(packed.buffer, packed.byteOffset, packed.byteLength);
}

/** Packs the value after `headBytes` uninitialized bytes, which are reserved for a header. */
export function packValueAfter(headBytes: number, value: unknown): Uint8Array {
  const packed = packr.pack(value, RESERVE_START_SPACE | headBytes);
  return new Uint8Array(packed.buffer, packed.byteOffset, packed.byteLength);
}

/** @throws Error if the bytes are not valid msgpack */
export function unpackValue(bytes: Uint8Array): unknown {
  // Use a new view, because msgpackr sets a property on the array that it reads.
  return packr.unpack(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
}
