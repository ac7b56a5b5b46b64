// Assertions for programmer errors. They stay enabled in production and end the process or a framework's term, so that
// an invalid state never reaches the log. External failures (bad input, a closed socket) are returned as values instead.

/** Thrown when an invariant is violated. The host exits with a dedicated exit code. */
export class InvariantError extends Error {
  readonly facts: Readonly<Record<string, unknown>>;

  constructor(message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(Object.keys(details).length === 0 ? message : `${message} ${formatDetails(details)}`);
    this.name = "InvariantError";
    this.facts = details;
  }
}

/** Throws an InvariantError with the given details unless the condition holds. */
export function assert(
  condition: boolean,
  message: string,
  details: Readonly<Record<string, unknown>> = {},
): asserts condition {
  if (!condition) throw new InvariantError(message, details);
}

/** Returns the value, or throws an InvariantError if it is undefined. For lookups that only a bug can make fail. */
export function assertDefined<T>(
  value: T | undefined,
  message: string,
  details: Readonly<Record<string, unknown>> = {},
): T {
  if (value === undefined) throw new InvariantError(message, details);
  return value;
}

/** The default case of an exhaustive switch. Fails to compile if a case is missing. */
export function assertNever(value: never): never {
  throw new InvariantError("unexpected variant", { value });
}

function formatDetails(details: Readonly<Record<string, unknown>>): string {
  return JSON.stringify(details, (_key, value) => (typeof value === "bigint" ? value.toString() : value));
}
