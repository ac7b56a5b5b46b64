// Reads and writes the frameworks' records: JSON values that have a schema and a version. See
// docs/internals/stored-records.md.
import { newIssues, type Schema } from "../../../contract/schema/combinators.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { err, ok, type Result } from "../../../kernel/result.ts";

/** One kind of record. An error is a predicate whose subject is the record, and never quotes a value. */
export interface RecordType<Value> {
  /** The newest version. */
  readonly version: number;
  /** The first log format in which that version is written. */
  readonly since: number;
  /** Validates a record of a version up to the newest, and converts it to the newest. */
  read(json: unknown, version: number): Result<Value, string>;
  /** Converts a value to the newest version that the log format allows. */
  write(value: Value, format: number): unknown;
}

/** The record types of a store, by the first segment of their keys. */
export type RecordTypes<Values = Record<string, unknown>> = {
  readonly [Kind in keyof Values]: RecordType<Values[Kind]>;
};

/** Decompresses a large value, which its writer deflated and encoded in base64. */
export type Inflate = (packed: string) => string;

export interface StoredText {
  readonly key: string;
  readonly value: string;
}

/** Until a framework has learned the log format, it writes version 1, which every release reads. */
export const UNKNOWN_FORMAT = 0;

/** Version 1 has no version field, like the records of the releases that knew no versions. */
export function recordType<Value>(schema: Schema<Value>): RecordType<Value> {
  return {
    version: 1,
    since: UNKNOWN_FORMAT,
    read: (json) => validate(schema, json),
    write: (value) => value,
  };
}

export interface Migration<Old, New> {
  /** A log format that no release without this version supports. */
  readonly since: number;
  readonly schema: Schema<New>;
  upgrade(old: Old): New;
  /** For writes before that format. Until then, the framework must refuse what `Old` cannot express. */
  downgrade(value: New): Old;
}

export function nextVersion<Old, New extends object>(
  previous: RecordType<Old>,
  { since, schema, upgrade, downgrade }: Migration<Old, New>,
): RecordType<New> {
  const version = previous.version + 1;
  return {
    version,
    since,
    read(json, storedVersion) {
      if (storedVersion === version) return validate(schema, json);
      const old = previous.read(json, storedVersion);
      return old.ok ? ok(upgrade(old.value)) : old;
    },
    write: (value, format) =>
      format < since ? previous.write(downgrade(value), format) : withVersion(value, version),
  };
}

export function withVersion(value: object, recordVersion: number): object {
  return recordVersion === 1 ? value : { ...value, recordVersion };
}

/** Splits a key into its kind and the rest. */
export function splitKey(key: string): readonly [kind: string, id: string] {
  const slash = key.indexOf("/");
  return slash < 0 ? [key, ""] : [key.slice(0, slash), key.slice(slash + 1)];
}

export function typeOfKey(types: RecordTypes, key: string): RecordType<unknown> | undefined {
  const [kind] = splitKey(key);
  return Object.hasOwn(types, kind) ? types[kind] : undefined;
}

/** Returns undefined unless the text is JSON, or compressed JSON that `inflate` restores. */
export function parseStored(text: string, inflate?: Inflate): unknown {
  try {
    const json: unknown = JSON.parse(text);
    if (!isObject(json) || typeof json.deflated !== "string") return json;
    return inflate && JSON.parse(inflate(json.deflated));
  } catch {
    return undefined;
  }
}

export function readStored<Value>(
  type: RecordType<Value>,
  text: string,
  inflate?: Inflate,
): Result<Value, string> {
  const json = parseStored(text, inflate);
  return json === undefined ? err("is not valid JSON") : readJson(type, json);
}

/** For a reader that only shows records. Returns undefined if the record is missing or unreadable. */
export function tryDecode<Value>(
  type: RecordType<Value>,
  text: string | undefined,
  inflate?: Inflate,
): Value | undefined {
  const read = text === undefined ? undefined : readStored(type, text, inflate);
  return read?.ok ? read.value : undefined;
}

/** @throws RecordError */
export function decodeRecord<Value>(
  type: RecordType<Value>,
  { key, value }: StoredText,
  inflate?: Inflate,
): Value {
  const read = readStored(type, value, inflate);
  if (read.ok) return read.value;
  throw new RecordError(key, read.error);
}

/** @throws RecordError if the next leader could not read the result, which is a bug */
export function encodeRecord<Value>(
  type: RecordType<Value>,
  key: string,
  value: NoInfer<Value>,
  format: number = UNKNOWN_FORMAT,
): string {
  const json = type.write(value, format);
  const text = JSON.stringify(json);
  if (readJson(type, json).ok) return text;
  // The text decides, because it lacks the undefined values of maps.
  const read = readStored(type, text);
  if (read.ok) return text;
  throw new RecordError(key, `was not written, because it ${read.error}`);
}

export class RecordError extends Error {
  readonly key: string;
  readonly reason: string;

  constructor(key: string, reason: string) {
    super(`the record "${key}" ${reason}`);
    this.key = key;
    this.reason = reason;
  }
}

export function describeRecord(store: string, { key, reason }: Pick<RecordError, "key" | "reason">): string {
  return `the record "${key}" in the store ${store} ${reason}`;
}

function readJson<Value>(type: RecordType<Value>, json: unknown): Result<Value, string> {
  if (!isObject(json) || json.recordVersion === undefined) return type.read(json, 1);
  const { recordVersion: version, ...fields } = json;
  if (typeof version !== "number" || !Number.isInteger(version) || version < 1)
    return err("is invalid: recordVersion must be a positive integer");
  return version > type.version
    ? err(
        `is from a newer release: its recordVersion is ${version}, and this release reads up to ${type.version}`,
      )
    : type.read(fields, version);
}

/** For Marathon's error codes, which the shared combinators report. */
const PREDICATES: Readonly<Record<string, string>> = {
  "error.expected.jsstring": "must be a string",
  "error.expected.date": "must be a string",
  "error.expected.jsnumber": "must be a number",
  "error.expected.jsboolean": "must be true or false",
  "error.expected.jsarray": "must be an array",
  "error.expected.jsobject": "must be an object",
  "error.unknown.enum.literal": "has an unknown value",
};

function validate<Value>(schema: Schema<Value>, json: unknown): Result<Value, string> {
  const issues = newIssues(true);
  schema.read(json, "", issues);
  const [violation] = issues.violations;
  // The schema's own result would lack the unknown fields.
  if (violation === undefined) return ok(json as Value);
  const { path, error } = violation;
  return err(`is invalid: ${path.slice(1) || "its value"} ${PREDICATES[error] ?? error}`);
}
