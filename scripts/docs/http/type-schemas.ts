// Converts the types in `Bodies`, and the Mesos messages, to JSON Schema.
import { join } from "node:path";
import ts from "typescript";
import type { FieldRow } from "../../../src/contract/codec/schema.ts";
import { enumNumbers, messageRows } from "../../../src/contract/generated/schema.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { docComment, exportsOf, isMesosMessage, ROOT } from "../program.ts";
import { arrayOf, BOOLEAN, INTEGER, oneOf, ref, type Schema, STRING } from "./operation.ts";

export const BODIES_FILE = join(import.meta.dirname, "bodies.ts");

const SCALARS: Readonly<Record<string, Schema>> = {
  double: { type: "number" },
  bool: BOOLEAN,
  string: STRING,
  bytes: { ...STRING, contentEncoding: "base64" },
};

export function mesosSchemas(): Readonly<Record<string, Schema>> {
  const enums = Object.entries(enumNumbers).map(([name, values]) => [
    `mesos.v1.${name}`,
    oneOf(...Object.keys(values)),
  ]);
  const messages = Object.values(messageRows).map(([name, fields]) => [
    name,
    objectSchema(
      fields.map((field) => [field[0], fieldSchema(field)]),
      fields.filter(([, , label]) => label === "required").map(([field]) => field),
    ),
  ]);
  return Object.fromEntries([...enums, ...messages]);
}

function fieldSchema([, , label, type, options]: FieldRow): Schema {
  const item = type in enumNumbers || type in messageRows ? mesosRef(type) : (SCALARS[type] ?? INTEGER);
  if (label === "map") return { type: "object", additionalProperties: item };
  return {
    ...(label === "repeated" ? arrayOf(item) : item),
    default: options?.default,
    deprecated: options?.deprecated,
  };
}

function mesosRef(name: string): Schema {
  return ref(messageRows[name]?.[0] ?? `mesos.v1.${name}`);
}

function objectSchema(
  properties: readonly (readonly [string, Schema])[],
  required: readonly string[],
): Schema {
  return {
    type: "object",
    properties: properties.length === 0 ? undefined : Object.fromEntries(properties),
    required: required.length === 0 ? undefined : required,
  };
}

/** Collects the schemas of `Bodies`, of the declared routes, and of each interface that they refer to. */
export class Schemas {
  readonly #schemas: Record<string, Schema> = {};
  readonly #titled: Record<string, Schema> = {};
  readonly #added = new Map<string, ts.Type>();
  readonly #names = new Map<ts.Type, string>();
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;

  constructor(program: ts.Program, file = BODIES_FILE) {
    this.#program = program;
    this.#checker = program.getTypeChecker();
    for (const each of exportsOf(program, file))
      for (const body of this.#checker.getDeclaredTypeOfSymbol(each).getProperties())
        this.addType(this.#checker.getTypeOfSymbol(body), body.name);
  }

  /** Converts the types last, so that each has its given name wherever it appears. A type wins over a zod schema of its name. */
  all(): Readonly<Record<string, Schema>> {
    for (const [name, type] of this.#added) this.#schemas[name] = this.#expand(type);
    return { ...this.#titled, ...this.#schemas };
  }

  addType(type: ts.Type, name = type.symbol.name): Schema {
    this.#added.set(name, type);
    this.#reserve(name, type);
    return ref(name);
  }

  /** Replaces each part that has a title with a reference. */
  addTitled(schema: Schema): Schema {
    return JSON.parse(JSON.stringify(schema), (_, value) => {
      if (typeof value?.title !== "string") return value;
      const { title, ...untitled } = value;
      this.#titled[title] = untitled;
      return ref(title);
    });
  }

  /** The properties of a constant that a file with the name `routes.ts`, or in a directory `routes`, exports. */
  entriesOf(constant: string) {
    const table = this.#program
      .getSourceFiles()
      .filter(({ fileName }) => /routes(\.ts$|\/[^/]+$)/.test(fileName))
      .flatMap(({ fileName }) => exportsOf(this.#program, fileName))
      .find(({ name }) => name === constant);
    assert(table !== undefined, `a module exports ${constant}`);
    return this.#checker
      .getTypeOfSymbol(table)
      .getProperties()
      .map((entry) => ({
        name: entry.name,
        comment: docComment(this.#checker, entry).replaceAll("\n", " "),
        type: this.#checker.getTypeOfSymbol(entry),
      }));
  }

  exportedType(file: string, name: string): ts.Type {
    const symbol = exportsOf(this.#program, join(ROOT, file)).find((each) => each.name === name);
    assert(symbol !== undefined, `${file} exports ${name}`);
    return this.#checker.getDeclaredTypeOfSymbol(symbol);
  }

  /** The type of a nested property. */
  typeAt(type: ts.Type, ...[name, ...rest]: readonly string[]): ts.Type {
    if (name === undefined) return type;
    const property = type.getProperty(name);
    assert(property !== undefined, `the type has the property ${name}`);
    return this.typeAt(this.#checker.getNonNullableType(this.#checker.getTypeOfSymbol(property)), ...rest);
  }

  #reserve(name: string, type: ts.Type): void {
    this.#schemas[name] = {};
    if (type.getProperties().length > 0 && !this.#checker.isArrayType(type)) this.#names.set(type, name);
  }

  #convert(type: ts.Type): Schema {
    const symbol = type.getSymbol();
    if (symbol !== undefined && isMesosMessage(symbol) && symbol.name in messageRows)
      return mesosRef(symbol.name);
    if (!this.#names.has(type) && type.isClassOrInterface() && !this.#isBuiltIn(type)) {
      let name = type.symbol.name;
      for (let n = 2; name in this.#schemas; n++) name = `${type.symbol.name}${n}`;
      this.#reserve(name, type);
      this.#schemas[name] = this.#expand(type);
    }
    const name = this.#names.get(type);
    return name === undefined ? this.#expand(type) : ref(name);
  }

  #expand(type: ts.Type): Schema {
    if (type.isUnion()) return this.#union(type.types);
    if (type.isStringLiteral()) return oneOf(type.value);
    // An intersection with a primitive is a branded type.
    const has = (flags: ts.TypeFlags): boolean =>
      (type.isIntersection() ? type.types : [type]).some((part) => part.flags & flags);
    if (has(ts.TypeFlags.StringLike)) return STRING;
    if (has(ts.TypeFlags.NumberLike | ts.TypeFlags.BigIntLike)) return { type: "number" };
    if (has(ts.TypeFlags.BooleanLike)) return BOOLEAN;
    if (has(ts.TypeFlags.Null)) return { type: "null" };
    if (this.#checker.isArrayLikeType(type) && has(ts.TypeFlags.Object))
      return arrayOf(this.#convert(type.getNumberIndexType() ?? this.#checker.getUnknownType()));
    return has(ts.TypeFlags.Object | ts.TypeFlags.NonPrimitive) && !this.#isBuiltIn(type)
      ? this.#object(type)
      : {};
  }

  #union(types: readonly ts.Type[]): Schema {
    const defined = types.filter((type) => !isUndefined(type));
    const literals = defined.filter((type) => type.isStringLiteral()).map(({ value }) => value);
    const others = defined.filter((type) => !type.isStringLiteral()).map((type) => this.#convert(type));
    const all = literals.length === 0 ? others : [oneOf(...literals.toSorted()), ...others];
    const distinct = [...new Map(all.map((schema) => [JSON.stringify(schema), schema])).values()];
    return distinct.length > 1 ? { anyOf: distinct } : (distinct[0] ?? {});
  }

  #object(type: ts.Type): Schema {
    const fields = type
      .getProperties()
      .map((symbol) => ({ symbol, type: this.#checker.getTypeOfSymbol(symbol) }))
      .filter((field) => !isUndefined(field.type));
    const values = type.getStringIndexType();
    return {
      ...objectSchema(
        fields.map(({ symbol, type: fieldType }) => [
          symbol.name,
          {
            ...this.#convert(fieldType),
            description: docComment(this.#checker, symbol).replaceAll("\n", " ") || undefined,
          },
        ]),
        fields.filter((field) => isRequired(field.symbol, field.type)).map(({ symbol }) => symbol.name),
      ),
      additionalProperties: values && this.#convert(values),
    };
  }

  /** `Map`, `Uint8Array` and the like have no JSON form of their own. */
  #isBuiltIn(type: ts.Type): boolean {
    const declaration = type.getSymbol()?.declarations?.[0];
    if (declaration === undefined || !ts.isInterfaceDeclaration(declaration)) return false;
    return declaration.getSourceFile().isDeclarationFile;
  }
}

function isUndefined({ flags }: ts.Type): boolean {
  return (flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Never)) !== 0;
}

/** `JSON.stringify` omits a property whose value is undefined. */
function isRequired({ flags }: ts.Symbol, type: ts.Type): boolean {
  if (flags & ts.SymbolFlags.Optional || type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown)) return false;
  return !(type.isUnion() && type.types.some(isUndefined));
}
