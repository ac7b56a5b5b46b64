// Messages in protobuf and base64, as an inventory has them.
import { decodeProtobuf, encodeProtobuf } from "../codec/codec.ts";
import type { MessageType } from "../codec/schema.ts";

export function pack<Message>(type: MessageType<Message>, message: Message): string {
  return Buffer.from(encodeProtobuf(type, message)).toString("base64");
}

/** @throws Error if the message is invalid */
export function unpack<Message>(type: MessageType<Message>, text: string): Message {
  const decoded = decodeProtobuf(type, Buffer.from(text, "base64"));
  if (!decoded.ok) throw new Error(`invalid inventory: ${decoded.error}`);
  return decoded.value;
}
