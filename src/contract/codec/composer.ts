// Assembles a message from pre-encoded fields, whose chunks other messages may share, and fields that are encoded on
// demand. The result is identical to encoding the whole message at once.

import { pushAll } from "../../kernel/lists.ts";
import { writeJsonField, writeJsonItem } from "./json-encode.ts";
import { protobufFieldHead, writeProtobufField } from "./protobuf-encode.ts";
import type { FieldDescriptor, MessageType, UntypedMessage } from "./schema.ts";

/** A sequence of immutable byte chunks. */
export type Chunks = readonly Uint8Array[];

/** For a repeated field, the output of `item` for each item. For a message field, the output of `message`. */
export type EncodedFields<Message> = { readonly [Name in keyof Message]?: Chunks };

export interface Composer {
  /** Encodes one item of a repeated field, including its separator or tag. */
  item(field: FieldDescriptor, value: unknown): string | Uint8Array;
  /** Like `item`, for a message that is already encoded. */
  encodedItem(field: FieldDescriptor, message: Chunks): Chunks;
  /** @param rest the fields that are not encoded yet */
  message<Message>(
    type: MessageType<Message>,
    rest: Partial<Message>,
    encoded: EncodedFields<Message>,
  ): Chunks;
}

const COMMA = Buffer.from(",");

export function totalLength(chunks: Chunks): number {
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  return length;
}

const jsonComposer: Composer = {
  item: (field, value) => `,${writeJsonItem(field, value)}`,
  encodedItem: (_field, message) => [COMMA, ...message],
  message(type, rest, encoded) {
    const chunks = new JsonChunkBuilder();
    let separator = "{";
    for (const field of type.fields) {
      const preEncoded = (encoded as Readonly<Record<string, Chunks | undefined>>)[field.name];
      const isPreEncoded = preEncoded !== undefined && preEncoded.length > 0;
      const text = isPreEncoded ? `"${field.name}":` : writeJsonField(field, rest as UntypedMessage);
      if (text === "") continue;
      chunks.text(separator + text);
      separator = ",";
      if (isPreEncoded) chunks.value(preEncoded, field.label === "repeated");
    }
    chunks.text(separator === "{" ? "{}" : "}");
    return chunks.finish();
  },
};

const protobufComposer: Composer = {
  item: (field, value) => writeProtobufField(field, [value]),
  encodedItem: (field, message) => [protobufFieldHead(field, totalLength(message)), ...message],
  message(type, rest, encoded) {
    const chunks: Uint8Array[] = [];
    for (const field of type.fields) {
      const preEncoded = (encoded as Readonly<Record<string, Chunks | undefined>>)[field.name];
      if (preEncoded === undefined)
        chunks.push(writeProtobufField(field, (rest as UntypedMessage)[field.name]));
      else {
        if (field.label !== "repeated") chunks.push(protobufFieldHead(field, totalLength(preEncoded)));
        pushAll(chunks, preEncoded);
      }
    }
    return chunks.filter(({ length }) => length > 0);
  },
};

export const COMPOSERS = { json: jsonComposer, protobuf: protobufComposer } as const;

/** Builds JSON from text and pre-encoded chunks. */
export class JsonChunkBuilder {
  readonly #chunks: Uint8Array[] = [];
  #text = "";

  text(text: string): void {
    this.#text += text;
  }

  /** @param isList each item starts with a comma */
  value(chunks: Chunks, isList: boolean): void {
    if (!isList) {
      this.#take(chunks);
      return;
    }
    this.#text += "[";
    const [first, ...others] = chunks;
    if (first !== undefined) this.#take([first.subarray(1), ...others]);
    this.#text += "]";
  }

  finish(): Chunks {
    this.#flush();
    return this.#chunks;
  }

  #take(chunks: Chunks): void {
    this.#flush();
    for (const chunk of chunks) this.#chunks.push(chunk);
  }

  #flush(): void {
    if (this.#text !== "") this.#chunks.push(Buffer.from(this.#text));
    this.#text = "";
  }
}
