// The errors with which the runtime rejects a framework's requests and inputs.

/** An API responds with the status and the message. */
export class RequestError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The request may or may not have taken effect, so the status is not 503, which clients retry. */
export function termEnded(cause?: Error): RequestError {
  if (cause instanceof RequestError) return cause;
  const message = "the framework is no longer active in this process";
  return new RequestError(500, cause === undefined ? message : `${message}: ${cause.message}`);
}

/** Omits the exception, which may mention the objects of other users. */
export function stepFailed(): RequestError {
  return new RequestError(500, "the framework failed and is restarting; tepui doctor shows the cause");
}

export function setAside(name: string): RequestError {
  return new RequestError(500, `the framework has set aside ${name} after repeated failures`);
}

/** @param reason set if the cause is not the size limit */
export function storeFull(reason?: string): RequestError {
  if (reason !== undefined) return new RequestError(507, reason);
  return new RequestError(
    507,
    "the store is full (STORE_OWNER_CHARACTERS_MAX): delete unused services, jobs, containers or Kubernetes objects",
  );
}
