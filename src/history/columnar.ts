// A columnar encoding for many similar records. It decodes much faster than separate records, because repeated values
// are stored once and strings are sliced from one long string. Field order is preserved.

export interface ColumnarTable {
  readonly shapes: readonly Shape[];
  /** The index of each record's shape; null if there is only one shape. */
  readonly order: readonly number[] | null;
}

/** Records that have the same fields in the same order. */
interface Shape {
  readonly names: readonly string[];
  readonly count: number;
  readonly columns: readonly Column[];
}

type Column =
  | { readonly kind: "one"; readonly value: unknown }
  | { readonly kind: "few"; readonly values: readonly unknown[]; readonly numbers: readonly number[] }
  /** A length of -1 is null. */
  | { readonly kind: "texts"; readonly text: string; readonly lengths: readonly number[] }
  /** Each value is an array of records. */
  | { readonly kind: "lists"; readonly table: ColumnarTable; readonly lengths: readonly number[] }
  | { readonly kind: "any"; readonly values: readonly unknown[] };

type Row = Record<string, unknown>;

/**
 * A column is dictionary-encoded if it has this many records per distinct value, not counting the first FIRST_VALUES
 * distinct values.
 */
const RECORDS_PER_VALUE_MIN = 4;
const FIRST_VALUES = 64;
/** An object is compared with at most this many of the most recent distinct values. */
const OBJECTS_COMPARED_MAX = 16;

const NO_FIELDS: ReadonlySet<string> = new Set();

/** @param constant fields whose objects are never mutated, so that equal objects can be shared */
export function encodeTable(records: readonly object[], constant = NO_FIELDS): ColumnarTable {
  const groups: Group[] = [];
  const order: number[] = [];
  let last: Group | undefined;
  for (const record of records) {
    if (last === undefined || !hasFields(record, last.names)) last = findOrCreateGroup(record, groups);
    last.rows.push(record as Row);
    order.push(last.number);
  }
  const shapes = groups.map((group) => encodeShape(group, constant));
  return { shapes, order: shapes.length > 1 ? order : null };
}

interface Group {
  readonly number: number;
  readonly names: readonly string[];
  readonly rows: Row[];
}

function findOrCreateGroup(record: object, groups: Group[]): Group {
  const known = groups.find(({ names }) => hasFields(record, names));
  if (known !== undefined) return known;
  const group = { number: groups.length, names: Object.keys(record), rows: [] };
  groups.push(group);
  return group;
}

/**
 * Whether the record has exactly these fields in this order. Avoids `Object.keys`, whose allocation would dominate the
 * encoding time.
 */
function hasFields(record: object, names: readonly string[]): boolean {
  let count = 0;
  for (const name in record) if (name !== names[count++]) return false;
  return count === names.length;
}

function encodeShape({ names, rows }: Group, constant: ReadonlySet<string>): Shape {
  const columns = names.map((name) => {
    const values = rows.map((row) => row[name]);
    return encodeColumn(values, constant.has(name));
  });
  return { names, count: rows.length, columns };
}

function encodeColumn(values: readonly unknown[], isConstant: boolean): Column {
  if (!isConstant && values.every(isListOfRecords)) {
    return { kind: "lists", table: encodeTable(values.flat()), lengths: values.map(({ length }) => length) };
  }
  const dictionary = isConstant || values.every(isPrimitive) ? encodeDictionary(values) : null;
  if (dictionary !== null) return dictionary;
  if (!values.every(isTextOrNull)) return { kind: "any", values };
  return { kind: "texts", text: values.join(""), lengths: values.map((text) => text?.length ?? -1) };
}

/** Nested arrays and Maps would not survive a round trip through a table. */
function isListOfRecords(value: unknown): value is readonly object[] {
  return Array.isArray(value) && value.every(isRecord);
}

function isRecord(value: unknown): value is object {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

function isPrimitive(value: unknown): boolean {
  return typeof value !== "object" || value === null;
}

function isTextOrNull(value: unknown): value is string | null {
  return typeof value === "string" || value === null;
}

/** Returns null if there are too many distinct values. */
function encodeDictionary(values: readonly unknown[]): Column | null {
  const known = new Map<unknown, number>();
  const distinct: unknown[] = [];
  const numbers: number[] = [];
  for (const value of values) {
    let number = known.get(value);
    if (number === undefined) {
      number = findEqual(value, distinct) ?? distinct.push(value) - 1;
      // Gives up early, because looking up a long string costs more than writing it.
      if (distinct.length > FIRST_VALUES + numbers.length / RECORDS_PER_VALUE_MIN) return null;
      known.set(value, number);
    }
    numbers.push(number);
  }
  return distinct.length === 1
    ? { kind: "one", value: distinct[0] }
    : { kind: "few", values: distinct, numbers };
}

/** Returns the index of an equal object among the most recent distinct values. */
function findEqual(value: unknown, distinct: readonly unknown[]): number | undefined {
  if (isPrimitive(value)) return undefined;
  const end = Math.max(0, distinct.length - OBJECTS_COMPARED_MAX);
  for (let at = distinct.length - 1; at >= end; at--) if (isDeepEqual(value, distinct[at])) return at;
  return undefined;
}

/** Deep equality, including key order. Maps and other class instances are compared by identity. */
function isDeepEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  const prototype = Object.getPrototypeOf(a);
  if (prototype !== Object.getPrototypeOf(b)) return false;
  if (prototype !== Object.prototype && prototype !== Array.prototype) return false;
  const [names, others] = [Object.keys(a), Object.keys(b)];
  return (
    names.length === others.length &&
    names.every((name, i) => name === others[i] && isDeepEqual((a as Row)[name], (b as Row)[name]))
  );
}

export function decodeTable({ shapes, order }: ColumnarTable): readonly object[] {
  const [first = []] = shapes.map(decodeShape);
  if (order === null) return first;
  const rows = shapes.map((shape) => decodeShape(shape).values());
  return order.map((number) => rows[number]?.next().value ?? {});
}

function decodeShape({ names, count, columns }: Shape): readonly Row[] {
  // Cloning a template that has all fields is faster than adding the fields one by one.
  const template: Row = {};
  const varying: { readonly name: string; readonly values: readonly unknown[] }[] = [];
  for (const [i, name] of names.entries()) {
    const column = columns[i] ?? { kind: "one", value: undefined };
    template[name] = column.kind === "one" ? column.value : null;
    if (column.kind !== "one") varying.push({ name, values: decodeColumn(column) });
  }
  const rows: Row[] = [];
  for (let at = 0; at < count; at++) {
    const row = { ...template };
    for (const { name, values } of varying) row[name] = values[at];
    rows.push(row);
  }
  return rows;
}

function decodeColumn(column: Exclude<Column, { kind: "one" }>): readonly unknown[] {
  switch (column.kind) {
    case "few":
      return column.numbers.map((number) => column.values[number]);
    case "texts":
      return splitByLengths(column.lengths, (from, to) => column.text.slice(from, to));
    case "lists": {
      const records = decodeTable(column.table);
      return splitByLengths(column.lengths, (from, to) => records.slice(from, to));
    }
    case "any":
      return column.values;
  }
}

function splitByLengths(
  lengths: readonly number[],
  slice: (from: number, to: number) => unknown,
): readonly unknown[] {
  let at = 0;
  return lengths.map((length) => {
    if (length < 0) return null;
    at += length;
    return slice(at - length, at);
  });
}
