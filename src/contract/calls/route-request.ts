// The typed call of the masters' own routes, which the CLI, the SDK and the web UI share. Each adds its transport.
import type { RouteName, Routes, SentBody } from "../../api/routes/index.ts";
import type { ParameterOf, ResponseOf, SegmentOf } from "./route.ts";

export type { RouteName };

type QueryValue = string | number | boolean | readonly string[];
/** Optional if all its fields are. */
type Part<Key extends string, Value> =
  Record<never, never> extends Value ? { readonly [_ in Key]?: Value } : { readonly [_ in Key]: Value };
type Query<Spec> = Record<ParameterOf<Spec, "required">, QueryValue> & {
  readonly [_ in ParameterOf<Spec, "query">]?: QueryValue | undefined;
};

export type Input<Name extends RouteName> = Part<"params", Record<SegmentOf<Name>, string>> &
  Part<"query", Query<Routes[Name]>> &
  (Routes[Name] extends { readonly body: object } ? Part<"body", SentBody<Name>> : unknown);

/** A route's name, and its input unless that is optional. */
export type Call<Name extends RouteName> =
  Record<never, never> extends Input<Name>
    ? [name: Name, input?: Input<Name>]
    : [name: Name, input: Input<Name>];

/** Undefined for a route without a JSON response. */
export type Output<Name extends RouteName> = [ResponseOf<Routes[Name]>] extends [never]
  ? undefined
  : ResponseOf<Routes[Name]>;

/** The type of the items of a list in a response. */
export type ItemOf<
  Name extends RouteName,
  Field extends keyof Output<Name>,
> = Output<Name>[Field] extends readonly (infer Item)[] ? Item : never;

interface AnyInput {
  readonly params?: Readonly<Record<string, string>>;
  readonly query?: Readonly<Record<string, QueryValue | undefined>>;
  readonly body?: object;
}

export interface RouteRequest<Body> {
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** With the query. */
  readonly path: string;
  readonly body: object | undefined;
  /** Reads the text of a 200 response. */
  read(text: string): Body;
}

export function routeRequest<Name extends RouteName>(
  ...[name, input]: Call<Name>
): RouteRequest<Output<Name>> {
  const { params = {}, query = {}, body } = (input ?? {}) as AnyInput;
  const [method, template = ""] = name.replace("ANY", "GET").split(" ");
  const path = template.replaceAll(/\{(\w+)\+?\}/g, (_, key) => encodeURIComponent(params[key] ?? ""));
  const pairs = Object.entries(query).flatMap(([key, value]) =>
    [value ?? []].flat().map((each) => [key, `${each}`]),
  );
  return {
    method: method as RouteRequest<unknown>["method"],
    path: pairs.length === 0 ? path : `${path}?${new URLSearchParams(pairs)}`,
    body,
    read: (text) => (text === "" ? undefined : JSON.parse(text)),
  };
}
