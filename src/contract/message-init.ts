// The input type of a message, which is more lenient than its decoded type.

/** The message with numbers allowed in place of bigints: 3 seconds can be `{ nanoseconds: 3_000_000_000 }`. */
export type MessageInit<Message> = Message extends bigint
  ? bigint | number
  : Message extends Uint8Array
    ? Message
    : Message extends object
      ? { readonly [Field in keyof Message]: MessageInit<Message[Field]> }
      : Message;
