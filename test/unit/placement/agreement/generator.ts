// Generates definitions from a JSON Schema. It sets random fields of a valid definition, and keeps each change that the
// framework's own validation accepts.
import { join } from "node:path";
import { Schemas } from "../../../../scripts/docs/http/type-schemas.ts";
import { createProgram } from "../../../../scripts/docs/program.ts";
import { isObject } from "../../../../src/kernel/is-object.ts";
import type { Random } from "../../../../src/kernel/ports.ts";
import { below, chance, pick } from "../../../../src/kernel/random.ts";
import { ANY_VALUES, isAboutPlacement, valuesOf } from "./values.ts";

const ATTEMPTS_PER_FIELD = 300;
const CHANGES_MAX = 8;

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema;
}

const TYPES_FILE = join(import.meta.dirname, "definitions.ts");
/** The compiler takes seconds, so the test files of a process share the result. */
const SCHEMAS = new Schemas(createProgram([TYPES_FILE]), TYPES_FILE).all() as Readonly<
  Record<string, Schema>
>;

/** Returns a copy of a value in which one field has a random value. */
type Change = (value: unknown) => unknown;

interface Field {
  /** Such as `app.container.volumes.mode`. */
  readonly path: string;
  readonly change: Change;
  /** Those of the field's own texts that are not constants, such as `app.env.*`. */
  readonly textPaths: readonly string[];
}

export class Generator {
  readonly #random: Random;
  readonly #isValid: (definition: unknown) => boolean;
  readonly #fields: readonly Field[];
  readonly #placementFields: readonly Field[];

  constructor(kind: string, random: Random, isValid: (definition: unknown) => boolean) {
    this.#random = random;
    this.#isValid = isValid;
    this.#fields = this.#fieldsOf({ $ref: kind }, kind);
    this.#placementFields = this.#fields.filter(({ path }) => isAboutPlacement(path));
  }

  /** Returns a small definition for each field, and the fields for which it has found no valid one. */
  coverFields(examples: readonly unknown[]): { definitions: readonly unknown[]; missing: readonly string[] } {
    const definitions = [...examples];
    const cover = ({ change }: Field): boolean => {
      for (let attempt = 0; attempt < ATTEMPTS_PER_FIELD; attempt++) {
        const changed = change(pick(this.#random, attempt % 3 === 2 ? definitions : examples));
        if (this.#isValid(changed)) return definitions.push(changed) > 0;
      }
      return false;
    };
    // A field may need one that comes later.
    const missing = this.#fields.filter((field) => !cover(field)).filter((field) => !cover(field));
    return { definitions, missing: missing.map(({ path }) => path) };
  }

  textFields(): readonly string[] {
    return [...new Set(this.#fields.flatMap(({ textPaths }) => textPaths))];
  }

  vary(definition: unknown): unknown {
    let varied = definition;
    for (let left = below(this.#random, CHANGES_MAX); left >= 0; left--) {
      const fields = chance(this.#random, 0.6) ? this.#placementFields : this.#fields;
      const changed = pick(this.#random, fields).change(varied);
      if (this.#isValid(changed)) varied = changed;
    }
    return varied;
  }

  #fieldsOf(schema: Schema, path: string): readonly Field[] {
    const { anyOf, items, properties = {}, additionalProperties } = this.#resolve(schema);
    const within = (inner: Schema, at: string, wrap: (change: Change) => Change) =>
      this.#fieldsOf(inner, at).map((field) => ({ ...field, change: wrap(field.change) }));
    if (anyOf !== undefined)
      return anyOf.flatMap((each) => within(each, path, (change) => this.#asVariant(each, change)));
    if (items !== undefined) return within(items, path, (change) => this.#inList(change));
    if (additionalProperties !== undefined)
      return within(additionalProperties, `${path}.*`, (change) => () => ({ a: change(undefined) }));
    return Object.entries(properties).flatMap(([name, inner]) => {
      const at = `${path}.${name}`;
      const wrap = (change: Change) => (value: unknown) => {
        const object = isObject(value) ? value : this.#object(schema, path);
        return { ...object, [name]: change(object[name]) };
      };
      return [
        { path: at, change: wrap(() => this.#value(inner, at)), textPaths: this.#textPaths(inner, at) },
        ...within(inner, at, wrap),
      ];
    });
  }

  #textPaths(schema: Schema, path: string): readonly string[] {
    const { anyOf, items, additionalProperties, type, enum: constants } = this.#resolve(schema);
    if (anyOf !== undefined) return anyOf.flatMap((each) => this.#textPaths(each, path));
    if (items !== undefined) return this.#textPaths(items, path);
    if (additionalProperties !== undefined) return this.#textPaths(additionalProperties, `${path}.*`);
    return type === "string" && constants === undefined ? [path] : [];
  }

  /** Discards a value of another variant, in which the field would be ignored. */
  #asVariant(variant: Schema, change: Change): Change {
    const { required = [] } = this.#resolve(variant);
    return (value) => change(required.every((name) => isObject(value) && name in value) ? value : undefined);
  }

  /** Changes an item, or adds one. */
  #inList(change: Change): Change {
    return (value) => {
      const list: readonly unknown[] = Array.isArray(value) ? value : [];
      const at =
        list.length === 0 || chance(this.#random, 0.25) ? list.length : below(this.#random, list.length);
      return list.toSpliced(at, 1, change(list[at]));
    };
  }

  #value(schema: Schema, path: string): unknown {
    const random = this.#random;
    const { anyOf, items, additionalProperties, type = "object", enum: constants } = this.#resolve(schema);
    if (anyOf !== undefined) return this.#value(pick(random, anyOf), path);
    const known = constants ?? valuesOf(path, type);
    if (known.length > 0 && (items === undefined || this.#resolve(items).type !== "array"))
      return pick(random, known);
    if (items !== undefined)
      return Array.from({ length: pick(random, [1, 1, 2]) }, () => this.#value(items, path));
    if (additionalProperties !== undefined) return { a: this.#value(additionalProperties, `${path}.*`) };
    return type === "object" ? this.#object(schema, path) : pick(random, ANY_VALUES[type] ?? [null]);
  }

  /** A known value, or one with the required fields. */
  #object(schema: Schema, path: string): Record<string, unknown> {
    const { properties = {}, required = [] } = this.#resolve(schema);
    const known = valuesOf(path, "object")
      .filter(isObject)
      .filter((each) => Object.keys(each).every((name) => name in properties));
    if (known.length > 0) return pick(this.#random, known);
    return Object.fromEntries(
      required.map((name) => [name, this.#value(properties[name] ?? {}, `${path}.${name}`)]),
    );
  }

  /** Mesos' messages, which the SDK passes through, have no fields here. */
  #resolve(schema: Schema): Schema {
    return schema.$ref === undefined ? schema : (SCHEMAS[schema.$ref.replace(/.*\//, "")] ?? {});
  }
}
