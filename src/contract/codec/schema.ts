// The message descriptors that drive the codecs. They are built once, at module load, from the generated rows.
import { assert, assertDefined } from "../../kernel/assert.ts";

/**
 * The schema's scalar types. `nanoseconds` is an int64 represented as a bigint; other 64-bit integers are numbers
 * within ±(2^53 - 1).
 */
export type ScalarKind =
  "double" | "int32" | "uint32" | "int64" | "uint64" | "nanoseconds" | "bool" | "string" | "bytes";

export type FieldLabel = "required" | "optional" | "repeated" | "map";

/**
 * `[name, number, label, type, options]`. The type is a scalar, or the name of an enum or message. Maps have string
 * keys.
 */
export type FieldRow = readonly [string, number, FieldLabel, string, FieldOptions?];

export interface FieldOptions {
  readonly default?: string | number | boolean;
  readonly deprecated?: true;
  /** Name of the oneof that the field belongs to: at most one of its fields is set. */
  readonly oneof?: string;
}

/** Full protobuf name and fields, in ascending order of their numbers. */
export type MessageRow = readonly [string, readonly FieldRow[]];
export type EnumNumbers = Readonly<Record<string, number>>;

export interface EnumType {
  readonly name: string;
  /** Has no prototype, so any unknown name gives undefined. */
  readonly numbers: EnumNumbers;
  readonly names: ReadonlyMap<number, string>;
}

export type FieldType =
  | { readonly kind: "scalar"; readonly scalar: ScalarKind }
  | { readonly kind: "enum"; readonly enum: EnumType }
  | { readonly kind: "message"; readonly message: MessageDescriptor };

export interface FieldDescriptor {
  readonly name: string;
  readonly number: number;
  readonly label: FieldLabel;
  readonly type: FieldType;
  /** The default that Mesos writes in JSON for an unset field. Only explicit defaults of non-deprecated fields. */
  readonly jsonDefault: string | number | boolean | undefined;
  /** The other fields of its oneof. */
  readonly oneofSiblings: readonly string[];
  /** For a map: the protobuf entry message, with the fields `key` and `value`. */
  readonly entry: MessageDescriptor | undefined;
  /** For a repeated field: Mesos writes it in JSON even when it is empty. */
  readonly listedWhenEmpty: boolean;
  /** The field's bit in its message's `requiredBits`; 0 unless it is required. */
  readonly requiredBit: number;
}

export interface MessageDescriptor {
  /** The TypeScript name: `SchedulerCallAccept`. */
  readonly name: string;
  /** The protobuf name: `mesos.v1.scheduler.Call.Accept`. */
  readonly fullName: string;
  readonly fields: readonly FieldDescriptor[];
  readonly byName: ReadonlyMap<string, FieldDescriptor>;
  readonly byNumber: readonly (FieldDescriptor | undefined)[];
  /** Whether this message or a nested message has a required field. */
  readonly hasRequired: boolean;
  /** The fields that are required or contain required fields. */
  readonly fieldsToCheck: readonly FieldDescriptor[];
  /** One bit for each of the message's own required fields. */
  readonly requiredBits: number;
}

declare const shape: unique symbol;

/** A descriptor that carries the message's TypeScript type. */
export interface MessageType<Message> extends MessageDescriptor {
  readonly [shape]?: (message: Message) => Message;
}

/** A message whose type is unknown at compile time: values by field name, absent when unset. */
export type UntypedMessage = { [field: string]: unknown };

const SCALARS: ReadonlySet<string> = new Set([
  "double",
  "int32",
  "uint32",
  "int64",
  "uint64",
  "nanoseconds",
  "bool",
  "string",
  "bytes",
] satisfies ScalarKind[]);

type Draft = { -readonly [Field in keyof MessageDescriptor]: MessageDescriptor[Field] } & {
  fields: FieldDescriptor[];
  byName: Map<string, FieldDescriptor>;
  byNumber: (FieldDescriptor | undefined)[];
};

/**
 * Builds descriptors from the generated rows and resolves their type names.
 * @param listedWhenEmpty repeated fields that Mesos writes in JSON even when empty, as `Message.field`
 * @throws InvariantError on an unknown type name
 */
export function linkSchema(
  messages: Readonly<Record<string, MessageRow>>,
  enums: Readonly<Record<string, EnumNumbers>>,
  listedWhenEmpty: ReadonlySet<string>,
): Readonly<Record<string, MessageDescriptor>> {
  const enumTypes = new Map(Object.entries(enums).map(([name, numbers]) => [name, enumType(name, numbers)]));
  const drafts = new Map(Object.entries(messages).map(([name, [fullName]]) => [name, draft(name, fullName)]));
  for (const [name, [, rows]] of Object.entries(messages)) {
    const message = assertDefined(drafts.get(name), "schema message", { name });
    for (const row of rows) {
      const listed = listedWhenEmpty.has(`${name}.${row[0]}`);
      addField(message, linkField(row, rows, drafts, enumTypes), listed);
    }
  }
  markHasRequired([...drafts.values()]);
  collectFieldsToCheck([...drafts.values()]);
  return Object.fromEntries(drafts);
}

function enumType(name: string, numbers: EnumNumbers): EnumType {
  const names = new Map(Object.entries(numbers).map(([value, number]) => [number, value]));
  const bare: EnumNumbers = Object.assign(Object.create(null), numbers);
  return { name, numbers: bare, names };
}

function draft(name: string, fullName: string): Draft {
  return {
    name,
    fullName,
    fields: [],
    byName: new Map(),
    byNumber: [],
    hasRequired: false,
    fieldsToCheck: [],
    requiredBits: 0,
  };
}

type LinkedField = Omit<FieldDescriptor, "listedWhenEmpty" | "requiredBit">;

/** Creates all descriptors from one literal, so that the codecs see a single object shape. */
function addField(message: Draft, linked: LinkedField, listedWhenEmpty = false): void {
  const { name, number, label, type, jsonDefault, oneofSiblings, entry } = linked;
  const requiredBit = label === "required" ? message.requiredBits + 1 : 0;
  const field = {
    name,
    number,
    label,
    type,
    jsonDefault,
    oneofSiblings,
    entry,
    listedWhenEmpty,
    requiredBit,
  };
  message.requiredBits |= requiredBit;
  message.fields.push(field);
  message.byName.set(field.name, field);
  while (message.byNumber.length <= field.number) message.byNumber.push(undefined);
  message.byNumber[field.number] = field;
}

function linkField(
  [name, number, label, type, options]: FieldRow,
  rows: readonly FieldRow[],
  drafts: ReadonlyMap<string, Draft>,
  enums: ReadonlyMap<string, EnumType>,
): LinkedField {
  const written = label === "optional" && options?.deprecated !== true;
  const oneofSiblings = rows.filter(
    ([other, , , , otherOptions]) => other !== name && otherOptions?.oneof !== undefined,
  );
  const linked = linkType(type, drafts, enums);
  return {
    name,
    number,
    label,
    type: linked,
    jsonDefault: written ? options?.default : undefined,
    oneofSiblings: oneofSiblings.filter((row) => row[4]?.oneof === options?.oneof).map(([other]) => other),
    entry: label === "map" ? entryOf(name, linked) : undefined,
  };
}

function entryOf(name: string, type: FieldType): MessageDescriptor {
  const entry = draft(name, name);
  const shared = {
    label: "optional",
    jsonDefault: undefined,
    oneofSiblings: [],
    entry: undefined,
  } as const;
  addField(entry, { ...shared, name: "key", number: 1, type: { kind: "scalar", scalar: "string" } });
  addField(entry, { ...shared, name: "value", number: 2, type });
  return entry;
}

function linkType(
  type: string,
  drafts: ReadonlyMap<string, Draft>,
  enums: ReadonlyMap<string, EnumType>,
): FieldType {
  if (isScalar(type)) return { kind: "scalar", scalar: type };
  const enumOfField = enums.get(type);
  if (enumOfField !== undefined) return { kind: "enum", enum: enumOfField };
  const message = drafts.get(type);
  assert(message !== undefined, "unknown type in the schema", { type });
  return { kind: "message", message };
}

function isScalar(type: string): type is ScalarKind {
  return SCALARS.has(type);
}

/** Message types can be recursive, so this iterates to a fixed point. */
function markHasRequired(messages: readonly Draft[]): void {
  let changed = true;
  while (changed) {
    changed = false;
    for (const message of messages.filter((each) => !each.hasRequired)) {
      if (!message.fields.some(needsRequiredCheck)) continue;
      message.hasRequired = true;
      changed = true;
    }
  }
}

/** Must run after `markHasRequired`. */
function collectFieldsToCheck(messages: readonly Draft[]): void {
  for (const message of messages) message.fieldsToCheck = message.fields.filter(needsRequiredCheck);
}

function needsRequiredCheck(field: FieldDescriptor): boolean {
  return field.label === "required" || (field.type.kind === "message" && field.type.message.hasRequired);
}
