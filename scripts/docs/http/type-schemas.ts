// Converts the types in `Bodies`, and the Mesos messages, to JSON Schema.
import { join } from "node:path";
import ts from "typescript";
import type { FieldRow } from "../../../src/contract/codec/schema.ts";
import { enumNumbers, messageRows } from "../../../src/contract/generated/schema.ts";
import { docComment, exportsOf, isMesosMessage } from "../program.ts";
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

/** Returns a schema for each property of `Bodies` and for each interface that they refer to. */
export function bodySchemas(program: ts.Program, file = BODIES_FILE): Readonly<Record<string, Schema>> {
  const checker = program.getTypeChecker();
  const bodies = exportsOf(program, file).flatMap((each) =>
    checker.getDeclaredTypeOfSymbol(each).getProperties(),
  );
  const converter = new Converter(checker);
  const named = bodies.map((body) => ({ name: body.name, type: checker.getTypeOfSymbol(body) }));
  for (const { name, type } of named) converter.reserve(name, type);
  for (const { name, type } of named) converter.define(name, type);
  return converter.schemas;
}

class Converter {
  readonly schemas: Record<string, Schema> = {};
  readonly #names = new Map<ts.Type, string>();
  readonly #checker: ts.TypeChecker;

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker;
  }

  reserve(name: string, type: ts.Type): void {
    this.schemas[name] = {};
    if (type.getProperties().length > 0 && !this.#checker.isArrayType(type)) this.#names.set(type, name);
  }

  define(name: string, type: ts.Type): void {
    this.schemas[name] = this.#expand(type);
  }

  #convert(type: ts.Type): Schema {
    const symbol = type.getSymbol();
    if (symbol !== undefined && isMesosMessage(symbol) && symbol.name in messageRows)
      return mesosRef(symbol.name);
    if (!this.#names.has(type) && type.isClassOrInterface() && !this.#isBuiltIn(type)) {
      let name = type.symbol.name;
      for (let n = 2; name in this.schemas; n++) name = `${type.symbol.name}${n}`;
      this.reserve(name, type);
      this.define(name, type);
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
