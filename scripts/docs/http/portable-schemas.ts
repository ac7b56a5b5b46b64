// Rewrites schemas into the forms from which client generators make usable classes.
import { partition } from "../../../src/kernel/lists.ts";
import { ref, type Schema } from "./operation.ts";

type Schemas = Readonly<Record<string, Node>>;

interface Node extends Schema {
  readonly anyOf?: readonly Node[];
  readonly items?: Node;
  readonly properties?: Schemas;
  readonly required?: readonly string[];
  readonly additionalProperties?: Node;
}

/** Gives every object a unique name. A generator would call both `Job.run` and a job's run `JobRun`. */
export function portableSchemas(schemas: Schemas): Schemas {
  const result: Record<string, Node> = {};
  const taken = new Set(Object.keys(schemas).map(classOf));

  function nested(given: Node, wanted: string): Node {
    const { description, ...schema } = mergeVariants(given);
    const isClash = (schema.type === "object" || schema.enum !== undefined) && taken.has(classOf(wanted));
    if (schema.properties === undefined && !isClash) return { ...rewrite(schema, wanted), description };
    let name = wanted;
    while (taken.has(classOf(name))) name += "Field";
    taken.add(classOf(name));
    result[name] = rewrite(schema, name);
    return { ...ref(name), description };
  }

  function rewrite(schema: Node, name: string): Node {
    const { anyOf, items, properties, additionalProperties: values } = schema;
    const isUnion = anyOf !== undefined && anyOf.filter(({ type }) => type !== "null").length > 1;
    const fields = Object.entries(properties ?? {}).map(([key, field]) => [
      key,
      field.type === "null" ? { description: "Always null." } : nested(field, name + pascalCase(key)),
    ]);
    return {
      ...schema,
      ...(anyOf && {
        anyOf: anyOf.map((each, at) => nested(each, isUnion ? `${name}Variant${at + 1}` : name)),
      }),
      ...(items && { items: nested(items, `${name}Item`) }),
      ...(properties && { properties: Object.fromEntries(fields) }),
      ...(values && { additionalProperties: nested(values, `${name}Value`) }),
    };
  }

  for (const [name, schema] of Object.entries(schemas)) result[name] = rewrite(mergeVariants(schema), name);
  return result;
}

/** A client takes the first variant that fits, and loses the others' fields, unless a tag tells them apart. */
function mergeVariants(schema: Node): Node {
  const { anyOf = [], ...rest } = schema;
  const [objects, others] = partition(anyOf, ({ properties }) => properties !== undefined);
  if (objects.length < 2) return schema;
  const entries = objects.flatMap(({ properties = {} }) => Object.entries(properties));
  const properties: Schemas = Object.fromEntries(
    Array.from(
      Map.groupBy(entries, ([key]) => key),
      ([key, all]) => [key, unionOf(all.map(([, field]) => field))],
    ),
  );
  const required = Object.keys(properties).filter((key) =>
    objects.every((each) => each.required?.includes(key)),
  );
  if (required.some((key) => properties[key]?.anyOf?.every((each) => each.enum !== undefined))) return schema;
  return {
    ...rest,
    ...unionOf([...others, { type: "object", properties, ...(required.length > 0 && { required }) }]),
  };
}

function unionOf(schemas: readonly Node[]): Node {
  const variants = schemas.flatMap(({ description: _, ...schema }) => schema.anyOf ?? [schema]);
  const anyOf = [...new Map(variants.map((each) => [JSON.stringify(each), each])).values()];
  const { description } = schemas.find((each) => each.description !== undefined) ?? {};
  return {
    ...(anyOf.length === 1 ? anyOf[0] : { anyOf }),
    ...(description !== undefined && { description }),
  };
}

function pascalCase(key: string): string {
  return key.replaceAll(/(?:^|[\W_]+)(.?)/g, (_, letter: string) => letter.toUpperCase());
}

/** Generators drop the punctuation of a name, and change its case. */
function classOf(name: string): string {
  return pascalCase(name).toLowerCase();
}
