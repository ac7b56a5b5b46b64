// An error that the Engine API reports as `{"message": …}` with an HTTP status.

export class EngineError extends Error {
  readonly status: number;

  constructor(status: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "EngineError";
    this.status = status;
  }
}

/** The request is malformed, or asks for something that is not supported. */
export function invalid(message: string): EngineError {
  return new EngineError(400, message);
}

/** Also for the errors of masters and agents. */
export function hasStatus(error: unknown, status: number): boolean {
  return error instanceof Error && "status" in error && error.status === status;
}

/** Rethrows any error but a 404. */
export function ifNotFound(error: unknown): undefined {
  if (!hasStatus(error, 404)) throw error;
}
