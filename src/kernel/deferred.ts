// `Promise.withResolvers` for a promise that nobody may await.

export interface Deferred<Value> {
  readonly promise: Promise<Value>;
  readonly resolve: (value: Value | Promise<Value>) => void;
  readonly reject: (reason: unknown) => void;
}

/** The promise may be ignored: its rejection is never reported as unhandled. */
export function deferred<Value = void>(): Deferred<Value> {
  const result = Promise.withResolvers<Value>();
  result.promise.catch(() => undefined);
  return result;
}
