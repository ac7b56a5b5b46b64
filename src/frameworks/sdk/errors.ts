// The SDK's error class and its codes.

/** The category of a `FrameworkError`. It tells whether the call may have taken effect. */
export type FrameworkErrorCode =
  /** The scheduler is not subscribed, and the SDK is resubscribing. The call had no effect. */
  | "not-connected"
  /** The connection broke during the call, which may have taken effect. Reconcile to find out. */
  | "connection-lost"
  /** The master rejected the call (status 4xx or 501). The call had no effect. */
  | "refused"
  /** The master sent an ERROR event and ended the subscription permanently. See `FrameworkError.reason`. */
  | "fatal"
  /** `stop()` was called, or the call's signal was aborted. */
  | "stopped";

/** Why the master ended or rejected a subscription permanently, or why a call was refused. */
export type FrameworkErrorReason =
  /** The framework was torn down or its failover timeout expired. Its id cannot be used again. */
  | "framework-removed"
  /** Another scheduler has subscribed with the same framework id. */
  | "failed-over"
  /** A registry rejected the credentials of a request for an image. */
  | "credentials-rejected"
  /** With the code "connection-lost": the change may have been applied, so it was not repeated. Read the state to find out. */
  | "outcome-unknown";

/** The Mesos scheduler API has no error codes. Its fixed messages are translated here, and only here. */
const REASONS: readonly (readonly [message: string, reason: FrameworkErrorReason])[] = [
  ["Framework has been removed", "framework-removed"],
  ["Framework failed over", "failed-over"],
];

/** An error in the communication with the masters. Test `code` and `reason`, never `message`. */
export class FrameworkError extends Error {
  /** The error's category. */
  readonly code: FrameworkErrorCode;
  /** Refines `code` where the cause is known. Test this instead of `message`. */
  readonly reason: FrameworkErrorReason | undefined;
  /** The HTTP status code, if the master responded. */
  readonly status: number | undefined;

  constructor(code: FrameworkErrorCode, message: string, status?: number, reason?: FrameworkErrorReason) {
    super(message);
    this.name = "FrameworkError";
    this.code = code;
    this.reason = reason ?? REASONS.find(([text]) => message.includes(text))?.[1];
    this.status = status;
  }
}

export function outcomeUnknown(message: string): FrameworkError {
  return new FrameworkError("connection-lost", message, undefined, "outcome-unknown");
}

/**
 * Makes `instanceof` work across two copies of the SDK: a project may load both `@tepui/sdk` and, in its tests,
 * `tepui`.
 */
const MARK = Symbol.for("tepui.FrameworkError");
Object.defineProperty(FrameworkError.prototype, MARK, { value: true });
Object.defineProperty(FrameworkError, Symbol.hasInstance, { value: hasInstance });

/** Subclasses inherit this method and must keep the default behavior. */
function hasInstance(this: unknown, value: unknown): boolean {
  if (this === FrameworkError) return value instanceof Error && MARK in value;
  return Function.prototype[Symbol.hasInstance].call(this, value);
}
