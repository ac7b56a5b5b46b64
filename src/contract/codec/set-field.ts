// Helpers with which the decoders set message fields.
import type { FieldDescriptor, UntypedMessage } from "./schema.ts";

/** Appends to a repeated field, or sets a field and clears the rest of its oneof. Ignores undefined. */
export function setField(message: UntypedMessage, field: FieldDescriptor, value: unknown): void {
  if (value === undefined) return;
  if (field.label === "repeated") {
    const items = message[field.name];
    if (Array.isArray(items)) items.push(value);
    else message[field.name] = [value];
    return;
  }
  if (field.oneofSiblings.length > 0) for (const sibling of field.oneofSiblings) delete message[sibling];
  message[field.name] = value;
}

/** Sets an own property, even one named `__proto__`. */
export function setOwn(target: UntypedMessage, key: string, value: unknown): void {
  if (key !== "__proto__") target[key] = value;
  else Object.defineProperty(target, key, { value, enumerable: true, configurable: true, writable: true });
}

/** The default value of a map entry. Map values are messages or strings. */
export function emptyMapValue(field: FieldDescriptor): unknown {
  return field.type.kind === "message" ? {} : "";
}
