// The notation in which operations are documented.
import { messageRows } from "../../../src/contract/generated/schema.ts";
import type { messageTypes } from "../../../src/contract/message-types.ts";
import type { Bodies } from "./bodies.ts";

export type Schema = Readonly<Record<string, unknown>>;
/** Maps media types to schemas. */
export type Content = Readonly<Record<string, { readonly schema: Schema }>>;
export type Parameters = Readonly<Record<string, readonly [schema: Schema, description: string]>>;
export type Response = readonly [description: string, content?: Content];

export interface OperationDoc {
  readonly summary: string;
  readonly description?: string;
  /** Appended to the route's path, if the route matches a prefix. */
  readonly suffix?: string;
  readonly query?: Parameters;
  /** The names of the required query parameters. */
  readonly required?: readonly string[];
  readonly body?: Content;
  readonly responses: Readonly<Record<number, Response>>;
}

/** Keyed by `METHOD /path`. */
export type RouteDocs<Route extends string = string> = Readonly<
  Record<Route, OperationDoc | readonly OperationDoc[]>
>;

export const STRING = { type: "string" };
export const INTEGER = { type: "integer" };
export const BOOLEAN = { type: "boolean" };

export const TEXT = content("text/plain", STRING);
export const UNSPECIFIED = json({ description: "The fields of this body are not specified." });

export function content(mediaType: string, schema: Schema = {}): Content {
  return { [mediaType]: { schema } };
}

export function json(schema: Schema): Content {
  return content("application/json", schema);
}

/** A JSON body with the schema of a TypeScript type. */
export function typed(name: keyof Bodies): Content {
  return json(ref(name));
}

export function mesos(name: keyof typeof messageTypes): Schema {
  return ref(messageRows[name]?.[0] ?? name);
}

export function ref(name: string): Schema {
  return { $ref: `#/components/schemas/${name}` };
}

export function arrayOf(items: Schema): Schema {
  return { type: "array", items };
}

export function oneOf(...values: readonly string[]): Schema {
  return { type: "string", enum: values };
}

/** An operation whose main response is 200 OK. */
export function ok(summary: string, response?: Content, more: Partial<OperationDoc> = {}): OperationDoc {
  return returns(200, summary, response, more);
}

export function returns(
  status: number,
  summary: string,
  response?: Content,
  more: Partial<OperationDoc> = {},
): OperationDoc {
  const main: Response = response === undefined ? ["Success, without a body."] : ["Success.", response];
  return { summary, ...more, responses: { [status]: main, ...more.responses } };
}
