// Finds the required fields that a decoded message lacks. Runs after decoding, because protobuf allows a message to be
// split across several occurrences.
import { MISSING_FIELDS_NAMED_MAX } from "../limits.ts";
import type { FieldDescriptor, MessageDescriptor, UntypedMessage } from "./schema.ts";

/** Paths such as `accept.operations[0].launch.task_infos[0].agent_id`, at most MISSING_FIELDS_NAMED_MAX of them. */
export function missingFields(type: MessageDescriptor, message: UntypedMessage): readonly string[] {
  if (isComplete(type, message)) return NONE;
  const missing: string[] = [];
  collect(type, message, "", missing);
  return missing;
}

const NONE: readonly string[] = [];

/** A fast path that builds no field paths, since nearly every message is complete. */
function isComplete(type: MessageDescriptor, message: UntypedMessage): boolean {
  for (const field of type.fieldsToCheck) {
    const value = message[field.name];
    if (value === undefined) {
      if (field.label === "required") return false;
    } else if (field.type.kind === "message" && !areComplete(field.label, field.type.message, value))
      return false;
  }
  return true;
}

function areComplete(label: FieldDescriptor["label"], type: MessageDescriptor, value: unknown): boolean {
  if (!type.hasRequired) return true;
  if (label === "repeated")
    return (value as readonly UntypedMessage[]).every((item) => isComplete(type, item));
  if (label !== "map") return isComplete(type, value as UntypedMessage);
  return Object.values(value as Readonly<Record<string, UntypedMessage>>).every((item) =>
    isComplete(type, item),
  );
}

function collect(type: MessageDescriptor, message: UntypedMessage, path: string, missing: string[]): void {
  if (!type.hasRequired) return;
  for (const field of type.fieldsToCheck) {
    if (field.label !== "required" || message[field.name] !== undefined) continue;
    if (missing.length < MISSING_FIELDS_NAMED_MAX) missing.push(path + field.name);
  }
  for (const field of type.fieldsToCheck) {
    const value = message[field.name];
    if (value !== undefined) collectNested(field, value, path, missing);
  }
}

function collectNested(field: FieldDescriptor, value: unknown, path: string, missing: string[]): void {
  if (field.type.kind !== "message" || !field.type.message.hasRequired) return;
  const type = field.type.message;
  if (field.label === "repeated") {
    const items = value as readonly UntypedMessage[];
    for (let i = 0; i < items.length; i++) {
      collect(type, items[i] as UntypedMessage, `${path}${field.name}[${i}].`, missing);
    }
  } else if (field.label === "map") {
    for (const [key, item] of Object.entries(value as Readonly<Record<string, UntypedMessage>>)) {
      collect(type, item, `${path}${field.name}[${key}].`, missing);
    }
  } else {
    collect(type, value as UntypedMessage, `${path}${field.name}.`, missing);
  }
}
