// Encodes and decodes the protobuf messages of containerd and its shims.
import protobuf from "protobufjs";
import { PROTOCOL } from "./protocol.ts";

export interface Codec {
  /** Returns an already encoded message unchanged. */
  encode(type: string, message: unknown): Buffer;
  decode<Message>(type: string, bytes: Uint8Array): Message;
}

const TO_OBJECT = { longs: Number, enums: String, defaults: true, arrays: true, objects: true };

export function createCodec(): Codec {
  const { root } = protobuf.parse(PROTOCOL);
  return {
    encode(type, message) {
      if (message instanceof Uint8Array) return asBuffer(message);
      const found = root.lookupType(type);
      return asBuffer(found.encode(found.fromObject(message as Record<string, unknown>)).finish());
    },
    decode<Message>(type: string, bytes: Uint8Array) {
      const found = root.lookupType(type);
      return found.toObject(found.decode(bytes), TO_OBJECT) as Message;
    },
  };
}

function asBuffer({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}
