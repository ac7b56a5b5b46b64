// The building blocks of request bodies, and their validation. A message names the field and quotes no value, which could be secret.
import * as z from "zod";
import type { PathMethod, ReadPathSpec } from "../../contract/calls/master-calls.ts";
import type { Route } from "../../contract/calls/route.ts";
import { unknownField } from "../../contract/schema/requests.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { parseJson } from "../../kernel/text/json.ts";
import { ID_CHARACTERS_MAX } from "../limits.ts";

export interface MasterRoute extends Route, Pick<ReadPathSpec, "requiresAllObjects"> {
  /** Every master serves it locally. Without it, the other masters redirect to the leader. */
  readonly servedBy?: "each";
}

export type MasterRoutes = Readonly<Record<`${PathMethod} /${string}`, MasterRoute>>;

export const ID = z.string().max(ID_CHARACTERS_MAX);
export const FLAG = z.boolean().exactOptional();

/** An object whose unknown fields are ignored. @param title its name in the OpenAPI document */
export function fields<Shape extends z.ZodRawShape>(title: string, shape: Shape) {
  return z.object(shape).meta({ title });
}

/** An object whose unknown fields are refused. Use it wherever a mistyped field would grant, delete or move more than the user meant. */
export function onlyFields<Shape extends z.ZodRawShape>(title: string, shape: Shape) {
  const error = (issue: z.core.$ZodRawIssue) =>
    issue.code === "unrecognized_keys" ? unknownField(issue.keys[0] ?? "", Object.keys(shape)) : undefined;
  return z.strictObject(shape, { error }).meta({ title });
}

/** The transform makes validation stop at the first invalid item. Millions of errors would stall the master. */
export function list<Item extends z.ZodType>(item: Item, params?: z.core.$ZodArrayParams) {
  return z.array(
    item.transform((value) => value),
    params,
  );
}

/** @param predicate follows the field's name and "must" */
export function must(predicate: string) {
  return { error: ({ path }: Pick<z.core.$ZodRawIssue, "path">) => `"${path?.join(".")}" must ${predicate}` };
}

/** An empty body counts as an empty object. */
export function readJson<Value>(
  route: { readonly body?: z.ZodType<Value> | Route["body"] },
  text: string,
): Result<Value, string> {
  const options = { error: describe, abortEarly: true };
  const result = (route.body as z.ZodType<Value>).safeParse(
    text.trim() === "" ? {} : parseJson(text),
    options,
  );
  return result.success ? ok(result.data) : err(result.error.issues[0]?.message ?? "");
}

const TYPE_NAMES: Readonly<Record<string, string>> = {
  array: "a list",
  boolean: "true or false",
  int: "a whole number",
  object: "an object",
  record: "an object",
};
const UNITS: Readonly<Record<string, string>> = { array: "item", string: "character" };

function describe(issue: z.core.$ZodRawIssue): string {
  return issue.path?.length ? must(expectation(issue)).error(issue) : "The body must be a JSON object";
}

function expectation(issue: z.core.$ZodRawIssue): string {
  switch (issue.code) {
    case "invalid_type":
      return `be ${TYPE_NAMES[issue.expected] ?? `a ${issue.expected}`}`;
    case "invalid_value":
      return `be one of ${issue.values.join(", ")}`;
    case "too_small":
      return bound("at least", issue.minimum, UNITS[issue.origin]);
    case "too_big":
      return bound("at most", issue.maximum, UNITS[issue.origin]);
    default:
      return Array.isArray(issue.options) ? `be one of ${issue.options.join(", ")}` : "be valid";
  }
}

function bound(side: string, limit: number | bigint, unit: string | undefined): string {
  return unit === undefined
    ? `be ${side} ${limit}`
    : `have ${side} ${limit} ${unit}${limit === 1 ? "" : "s"}`;
}
