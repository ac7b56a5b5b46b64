// Assembles a message from pre-encoded fields, whose chunks other messages may share, and fields that are encoded on
// demand. The result is identical to encoding the whole message at once.

import { pushAll } from "../kernel/lists.ts";
import { writeJsonField, writeJsonItem } from "./json-encode.ts";
import { protobufFieldHead, writeProtobufField } from "./protobuf-encode.ts";
import type { FieldDescriptor, MessageType, UntypedMessage } from "./schema.ts";

/** A sequence of immutable byte chunks. */
export type Pieces = readonly Uint8Array[];

/** For a repeated field, the output of `item` for each item. For a message field, the output of `message`. */
export type EncodedFields<Message> = { readonly [Name in keyof Message]?: Pieces };

export interface Composer {
  /** Encodes one item of a repeated field, including its separator or tag. */
  item(field: FieldDescriptor, value: unknown): string | Uint8Array;
  /** Like `item`, for a message that is already encoded. */
  listed(field: FieldDescriptor, message: Pieces): Pieces;
  /** @param rest the fields that are not encoded yet */
  message<Message>(
    type: MessageType<Message>,
    rest: Partial<Message>,
    encoded: EncodedFields<Message>,
  ): Pieces;
}

const COMMA = Buffer.from(",");

export function lengthOf(pieces: Pieces): number {
  let length = 0;
  for (const piece of pieces) length += piece.length;
  return length;
}

const jsonComposer: Composer = {
  item: (field, value) => `,${writeJsonItem(field, value)}`,
  listed: (_field, message) => [COMMA, ...message],
  message(type, rest, encoded) {
    const pieces = new TextPieces();
    let separator = "{";
    for (const field of type.fields) {
      const own = (encoded as Readonly<Record<string, Pieces | undefined>>)[field.name];
      const isThere = own !== undefined && own.length > 0;
      const text = isThere ? `"${field.name}":` : writeJsonField(field, rest as UntypedMessage);
      if (text === "") continue;
      pieces.text(separator + text);
      separator = ",";
      if (isThere) pieces.value(own, field.label === "repeated");
    }
    pieces.text(separator === "{" ? "{}" : "}");
    return pieces.finish();
  },
};

const protobufComposer: Composer = {
  item: (field, value) => writeProtobufField(field, [value]),
  listed: (field, message) => [protobufFieldHead(field, lengthOf(message)), ...message],
  message(type, rest, encoded) {
    const pieces: Uint8Array[] = [];
    for (const field of type.fields) {
      const own = (encoded as Readonly<Record<string, Pieces | undefined>>)[field.name];
      if (own === undefined) pieces.push(writeProtobufField(field, (rest as UntypedMessage)[field.name]));
      else {
        if (field.label !== "repeated") pieces.push(protobufFieldHead(field, lengthOf(own)));
        pushAll(pieces, own);
      }
    }
    return pieces.filter(({ length }) => length > 0);
  },
};

export const COMPOSERS = { json: jsonComposer, protobuf: protobufComposer } as const;

/** Builds JSON from text and pre-encoded chunks. */
export class TextPieces {
  readonly #pieces: Uint8Array[] = [];
  #text = "";

  text(text: string): void {
    this.#text += text;
  }

  /** @param isList each item starts with a comma */
  value(pieces: Pieces, isList: boolean): void {
    if (!isList) {
      this.#take(pieces);
      return;
    }
    this.#text += "[";
    const [first, ...others] = pieces;
    if (first !== undefined) this.#take([first.subarray(1), ...others]);
    this.#text += "]";
  }

  finish(): Pieces {
    this.#flush();
    return this.#pieces;
  }

  #take(pieces: Pieces): void {
    this.#flush();
    for (const piece of pieces) this.#pieces.push(piece);
  }

  #flush(): void {
    if (this.#text !== "") this.#pieces.push(Buffer.from(this.#text));
    this.#text = "";
  }
}
