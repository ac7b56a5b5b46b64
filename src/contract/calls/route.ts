// The declaration of one of Tepui's own routes, and the types that follow from it. A table of routes is keyed by
// `METHOD /path`, where `{name}` is one segment and `{name+}` the rest of the path. In the reference, the first sentence
// of an entry's comment is its summary, and the rest its description.
import type { Permission } from "../auth/permissions.ts";

/** A JSON body of a TypeScript type. The compiler checks it, and nothing validates it at run time. */
export interface Json<Type = unknown> {
  /** Its name in the OpenAPI document. Default: the name of its interface. */
  readonly title: string | undefined;
  readonly type?: Type;
}

export function json<Type>(title?: string): Json<Type> {
  return { title };
}

/** The description of each query parameter, after its type unless that is a string. */
export type QueryParameters = Readonly<
  Record<string, string | readonly [type: "integer" | "boolean" | "list", description: string]>
>;

export interface Route {
  /** Checked before the handler runs. A handler that authorizes by object checks its permissions itself. */
  readonly needs?: readonly Permission[];
  /** Requires no authentication. */
  readonly isPublic?: true;
  readonly required?: QueryParameters;
  readonly query?: QueryParameters;
  /** A zod schema, a `Json` that the handler reads itself, or a media type. */
  readonly body?: object | string;
  /** A string is a media type. */
  readonly response?: Json | string;
  /** The meaning of each further status. Its body is text, unless the type follows. */
  readonly statuses?: Readonly<Record<number, string | readonly [description: string, body: Json]>>;
}

export type ResponseOf<Spec> = Spec extends { readonly response: Json<infer Type> } ? Type : never;

export type ParameterOf<Spec, Kind extends "required" | "query"> =
  Spec extends Record<Kind, infer Names> ? keyof Names & string : never;

/** The names in the braces of a path. */
export type SegmentOf<Name> = Name extends `${string}{${infer Segment}}${infer Rest}`
  ? (Segment extends `${infer Bare}+` ? Bare : Segment) | SegmentOf<Rest>
  : never;

/** The paths that a name matches. The value of `{name+}` may be an absolute id, which supplies the slash. */
type Pattern<Name extends string> = Name extends `${infer Head}/{${infer Segment}}${infer Rest}`
  ? `${Head}${Segment extends `${string}+` ? "" : "/"}${string}${Pattern<Rest>}`
  : Name;

/** The requests that a table of response types covers, with or without a query. */
export type RequestIn<Table> = `${Pattern<keyof Table & string>}${"" | `?${string}`}`;

/** The same for one method, if the names of the table start with theirs. */
export type PathIn<Table, Method extends string> =
  Extract<RequestIn<Table>, `${Method} ${string}`> extends `${Method} ${infer Path}` ? Path : never;

/** Looks up the response type for a request, which may be a template literal. */
export type ResponseIn<Table, Request> = Request extends `${infer Path}?${string}`
  ? ResponseIn<Table, Path>
  : Request extends keyof Table
    ? Table[Request]
    : OrUnknown<
        { [Name in keyof Table]: Request extends Pattern<Name & string> ? Table[Name] : never }[keyof Table]
      >;
type OrUnknown<Type> = [Type] extends [never] ? unknown : Type;
