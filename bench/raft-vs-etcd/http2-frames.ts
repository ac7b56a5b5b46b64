// Encodes and decodes the few HTTP/2 frames (RFC 9113) that a gRPC client needs. Hand-written to save CPU, because the
// client shares its cores with the servers.

export const FRAME = {
  data: 0,
  headers: 1,
  resetStream: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;
/** END_STREAM of DATA and HEADERS, ACK of SETTINGS and PING. */
export const FLAG_END = 1;
export const FLAG_END_HEADERS = 4;
export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");
/** A connection's initial flow-control window. */
export const INITIAL_WINDOW_BYTES = 65_535;
export const WINDOW_BYTES_MAX = 2 ** 31 - 1;
export const FRAME_HEAD_BYTES = 9;

const SETTING = { headerTableSize: 1, enablePush: 2, initialWindowSize: 4 } as const;
const SETTING_BYTES = 6;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  /** A view of the input buffer. */
  readonly payload: Buffer;
}

export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.alloc(FRAME_HEAD_BYTES + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes.writeUInt8(type, 3);
  bytes.writeUInt8(flags, 4);
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, FRAME_HEAD_BYTES);
  return bytes;
}

/** Disables the dynamic table, so that header blocks need not be decoded, and maximizes the windows. */
export function clientSettings(): Buffer {
  const settings = [
    [SETTING.headerTableSize, 0],
    [SETTING.enablePush, 0],
    [SETTING.initialWindowSize, WINDOW_BYTES_MAX],
  ] as const;
  const payload = Buffer.alloc(settings.length * SETTING_BYTES);
  for (const [i, [name, value]] of settings.entries()) {
    payload.writeUInt16BE(name, i * SETTING_BYTES);
    payload.writeUInt32BE(value, i * SETTING_BYTES + 2);
  }
  return frame(FRAME.settings, 0, 0, payload);
}

/** Increases the connection-level flow-control window. */
export function windowUpdate(bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes);
  return frame(FRAME.windowUpdate, 0, 0, payload);
}

/** A literal header field without indexing or Huffman coding (RFC 7541, section 6.2.2). */
export function literalHeader(name: number | string, value: string): Buffer {
  return Buffer.concat([typeof name === "number" ? indexedName(name) : literalName(name), text(value)]);
}

/** An index in the static table. Indexes from 15 need a second byte. */
function indexedName(index: number): Buffer {
  return Buffer.from(index < 15 ? [index] : [15, index - 15]);
}

function literalName(name: string): Buffer {
  return Buffer.concat([Buffer.from([0]), text(name)]);
}

/** The value must be shorter than 127 bytes. */
function text(value: string): Buffer {
  return Buffer.concat([Buffer.from([value.length]), Buffer.from(value, "latin1")]);
}

/** Splits a byte stream into frames. */
export function frameSplitter(onFrame: (frame: Frame) => void): (bytes: Buffer) => void {
  let rest: Buffer = Buffer.alloc(0);
  return (bytes) => {
    const all = rest.length === 0 ? bytes : Buffer.concat([rest, bytes]);
    let at = 0;
    while (all.length - at >= FRAME_HEAD_BYTES) {
      const end = at + FRAME_HEAD_BYTES + all.readUIntBE(at, 3);
      if (end > all.length) break;
      onFrame({
        type: all.readUInt8(at + 3),
        flags: all.readUInt8(at + 4),
        stream: all.readUInt32BE(at + 5) & 0x7fffffff,
        payload: all.subarray(at + FRAME_HEAD_BYTES, end),
      });
      at = end;
    }
    rest = all.subarray(at);
  };
}
