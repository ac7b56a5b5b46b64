// Reads the server name (SNI) of a TLS connection without consuming its bytes (RFC 8446, 4.1.2; RFC 6066, 3).
import type { Socket } from "node:net";

const HANDSHAKE_RECORD = 0x16;
const RECORD_HEADER_BYTES = 5;
/** The record header, the handshake header, the version and the random value. */
const SESSION_ID_OFFSET = RECORD_HEADER_BYTES + 4 + 2 + 32;
const SERVER_NAME_EXTENSION = 0;

/** @param onName receives null for another protocol, and for TLS without a server name */
export function peekServerName(socket: Socket, onName: (name: string | null) => void): void {
  let bytes = Buffer.alloc(0);
  const destroy = () => socket.destroy();
  const onReadable = () => {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) return;
    bytes = Buffer.concat([bytes, chunk]);
    const isTls = bytes[0] === HANDSHAKE_RECORD;
    if (isTls && !hasWholeRecord(bytes)) return;
    socket.off("readable", onReadable).off("end", destroy).unshift(bytes);
    onName(isTls ? serverNameIn(bytes) : null);
  };
  socket.on("readable", onReadable).once("end", destroy);
}

function hasWholeRecord(bytes: Buffer): boolean {
  return bytes.length >= RECORD_HEADER_BYTES && bytes.length >= RECORD_HEADER_BYTES + bytes.readUInt16BE(3);
}

function serverNameIn(hello: Buffer): string | null {
  const skip = (at: number, lengthBytes: number) => at + lengthBytes + hello.readUIntBE(at, lengthBytes);
  try {
    const cipherSuites = skip(SESSION_ID_OFFSET, 1);
    const compressionMethods = skip(cipherSuites, 2);
    let at = skip(compressionMethods, 1) + 2;
    while (hello.readUInt16BE(at) !== SERVER_NAME_EXTENSION) at = skip(at + 2, 2);
    // After the extension's type and length, the list's length and the name's type.
    const name = at + 7;
    return hello.toString("latin1", name + 2, skip(name, 2)).toLowerCase();
  } catch {
    // A read beyond the end: the extension is absent, or the message is malformed.
    return null;
  }
}
