// The response type of handlers, and builders for Marathon's response formats.
import type { Rejection } from "../definitions/rejection.ts";

/** `Body` is the JSON of a success, for the compiler. An error is a `Reply<never>`. */
export interface Reply<Body = unknown> {
  readonly bodyType?: Body;
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly content?: Content;
}

/** `pieces` is rendered incrementally, since a list can have ten thousand entries. It is JSON by default. */
export type Content =
  | { readonly kind: "json"; readonly value: unknown }
  | { readonly kind: "pieces"; readonly type?: string; readonly pieces: Iterable<string> }
  | { readonly kind: "text"; readonly type: string; readonly text: string };

export function json<Body>(value: NoInfer<Body>, status = 200, headers: Reply["headers"] = {}): Reply<Body> {
  return { status, headers, content: { kind: "json", value } };
}

/**
 * Responds with an array, or with `{"name": [...]}`.
 * @param render called lazily for each item
 */
export function jsonList<Item>(items: Iterable<Item>, render: (item: Item) => unknown, name?: string): Reply {
  return jsonPieces(
    name === undefined ? listPieces(items, render) : fieldPieces(name, listPieces(items, render)),
  );
}

export function jsonPieces(pieces: Iterable<string>): Reply {
  return { status: 200, content: { kind: "pieces", pieces } };
}

export function* listPieces<Item>(items: Iterable<Item>, render: (item: Item) => unknown): Iterable<string> {
  let separator = "[";
  for (const item of items) {
    yield separator + JSON.stringify(render(item));
    separator = ",";
  }
  yield separator === "[" ? "[]" : "]";
}

function* fieldPieces(name: string, value: Iterable<string>): Iterable<string> {
  yield `{${JSON.stringify(name)}:`;
  yield* value;
  yield "}";
}

export function errorJson(value: object, status: number): Reply<never> {
  return json<object>(value, status) as Reply<never>;
}

export function message(status: number, text: string, more: object = {}): Reply<never> {
  return errorJson({ message: text, ...more }, status);
}

/** Marathon's 404 for reads. Its 404 for writes has no `details`. */
export function notFound(text: string): Reply<never> {
  return message(404, text, { details: [] });
}

/** The body is well-formed JSON but does not match the schema. */
export function invalidJson(path: string, error: string): Reply<never> {
  return message(422, "Invalid JSON", { details: [{ path, errors: [error] }] });
}

export function notValid(path: string, error: string): Reply<never> {
  return message(422, "Object is not valid", { details: [{ path, errors: [error] }] });
}

export function errorReply({ body, status }: Rejection): Reply<never> {
  return errorJson(body, status);
}
