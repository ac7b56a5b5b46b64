// An error that the Engine API reports as `{"message": …}` with an HTTP status.

export class EngineError extends Error {
  readonly status: number;

  constructor(status: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "EngineError";
    this.status = status;
  }
}
