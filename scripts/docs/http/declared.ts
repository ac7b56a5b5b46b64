// Derives the documentation of routes from their declarations: the text from their comments, and the schemas from zod and the compiler.
import type ts from "typescript";
import * as z from "zod";
import type { Json, QueryParameters, Route } from "../../../src/contract/calls/route.ts";
import {
  arrayOf,
  type Content,
  content,
  json,
  type OperationDoc,
  type Parameters,
  type Response,
  type RouteDocs,
  type Schema,
  STRING,
  TEXT,
  UNSPECIFIED,
} from "./operation.ts";
import type { Schemas } from "./type-schemas.ts";

/** Tables of routes, by the names under which their modules export them. */
export type Tables = Readonly<Record<string, Readonly<Record<string, Route>>>>;

export function declaredDocs(schemas: Schemas, tables: Tables): RouteDocs {
  const docs = Object.entries(tables).flatMap(([table, routes]) =>
    schemas.entriesOf(table).map(({ name, comment, type }) => {
      const doc = describe(schemas, routes[name] ?? {}, type);
      return [documentedName(name), { ...splitComment(name, comment), ...doc }];
    }),
  );
  return Object.fromEntries(docs);
}

export function documentedName(name: string): string {
  return name.replace("ANY ", "GET ").replaceAll("+}", "}");
}

function splitComment(name: string, comment: string): Pick<OperationDoc, "summary" | "description"> {
  const [, summary, description] = /^(.+?)\.(?: (.+))?$/.exec(comment) ?? [];
  if (summary === undefined) throw new Error(`${name} needs a comment with its summary`);
  return { summary, ...(description && { description }) };
}

function describe(schemas: Schemas, route: Route, type: ts.Type): Omit<OperationDoc, "summary"> {
  const contentOf = (body: NonNullable<Route["body"]>, ...path: string[]): Content => {
    if (body === "application/json") return UNSPECIFIED;
    if (typeof body === "string") return body === "text/plain" ? TEXT : content(body);
    if (body instanceof z.ZodType) return json(schemas.addTitled(fromZod(body)));
    return json(schemas.addType(schemas.typeAt(type, ...path, "type"), (body as Json).title));
  };
  const { required = {}, query, body, response, statuses = {} } = route;
  const others = Object.entries(statuses).map(([status, each]): [string, Response] => [
    status,
    typeof each === "string" ? [each, TEXT] : [each[0], contentOf(each[1], "statuses", status, "1")],
  ]);
  const success: Response = response
    ? ["Success.", contentOf(response, "response")]
    : ["Success, without a body."];
  return {
    query: parametersOf({ ...required, ...query }),
    required: Object.keys(required),
    ...(body && { body: contentOf(body, "body") }),
    responses: {
      ...(!(101 in statuses) && { 200: success }),
      ...(body instanceof z.ZodType && {
        400: ["The body is not valid. The message names the field.", TEXT],
      }),
      ...Object.fromEntries(others),
    },
  };
}

function parametersOf(declared: QueryParameters): Parameters {
  const entries = Object.entries(declared).map(([name, each]) => {
    const [type, text] = typeof each === "string" ? ["string", each] : each;
    return [name, [type === "list" ? arrayOf(STRING) : { type }, text]];
  });
  return Object.fromEntries(entries);
}

/** Uses only the keywords that the schemas of TypeScript types use for the same things. */
function fromZod(schema: z.ZodType): Schema {
  const { $schema: _, ...converted } = z.toJSONSchema(schema, {
    io: "input",
    unrepresentable: "any",
    override({ jsonSchema: node }) {
      if (node.oneOf) Object.assign(node, { anyOf: node.oneOf, oneOf: undefined });
      if (node.const !== undefined) Object.assign(node, { enum: [node.const], const: undefined });
      if (node.additionalProperties === false) delete node.additionalProperties;
      for (const key of ["minimum", "maximum"] as const)
        if (Math.abs(node[key] ?? 0) === Number.MAX_SAFE_INTEGER) delete node[key];
    },
  });
  return JSON.parse(JSON.stringify(converted), (_key, node) =>
    Array.isArray(node?.type)
      ? { ...node, type: undefined, anyOf: node.type.map((type: string) => ({ type })) }
      : node,
  );
}
