// Makes a message that was decoded from protobuf equal to one that was decoded from Mesos' JSON.
import type { MessageDescriptor, UntypedMessage } from "./schema.ts";

/** Adds the explicit defaults of unset fields, in place. */
export function completeAsJson(type: MessageDescriptor, message: UntypedMessage): void {
  for (const { name, label, type: fieldType, jsonDefault } of type.fields) {
    const value = message[name];
    if (value === undefined) {
      if (jsonDefault !== undefined) message[name] = jsonDefault;
    } else if (fieldType.kind === "message") {
      const nested =
        label === "map" ? Object.values(value as UntypedMessage) : label === "repeated" ? value : [value];
      for (const item of nested as readonly UntypedMessage[]) completeAsJson(fieldType.message, item);
    }
  }
}
