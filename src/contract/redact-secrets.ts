// Finds the Secret messages inside other messages, and redacts their values for display.
import type { Secret } from "./types.ts";

/** Whether the message is a Secret with an inline value. `type` is optional on the wire, so this checks the shape. */
export function isInlineSecret(message: unknown): boolean {
  return fieldOf(fieldOf(message, "value"), "data") instanceof Uint8Array;
}

function isSecret(message: object): message is Secret {
  return isInlineSecret(message) || typeof fieldOf(fieldOf(message, "reference"), "name") === "string";
}

function fieldOf(message: unknown, name: string): unknown {
  return typeof message === "object" && message !== null ? Reflect.get(message, name) : undefined;
}

/** Replaces every Secret in a message. Unchanged objects keep their identity. */
export function mapSecrets<Message>(message: Message, replace: (secret: Secret) => Secret): Message {
  if (typeof message !== "object" || message === null || message instanceof Uint8Array) return message;
  if (isSecret(message)) return replace(message) as Message;
  let copy: object | undefined;
  for (const name of Object.keys(message)) {
    const field: unknown = Reflect.get(message, name);
    const mapped: unknown = mapSecrets(field, replace);
    if (Object.is(mapped, field)) continue;
    copy ??= Array.isArray(message) ? [...message] : { ...message };
    Reflect.set(copy, name, mapped);
  }
  return (copy ?? message) as Message;
}

const EMPTY_VALUE = { data: new Uint8Array() };

/** Returns the same object if the message has no secret values. */
export function withoutSecrets<Message>(message: Message): Message {
  return mapSecrets(message, (secret) =>
    secret.value === undefined ? secret : { ...secret, value: EMPTY_VALUE },
  );
}
