// What can go wrong between a framework and its master, as one class with closed codes.

export type FrameworkErrorCode =
  /** There is no subscription at the moment; the SDK is subscribing again. The call has had no effect. */
  | "not-connected"
  /** The connection broke while the call was under way: it may have taken effect. Reconcile. */
  | "connection-lost"
  /** The master refused the call (a 4xx status, or 501). Nothing has changed. */
  | "refused"
  /** An ERROR event: the framework is not to go on (removed, failed over, not allowed). */
  | "fatal"
  /** stop() was called. */
  | "stopped";

/** Why the master ended or rejected a subscription permanently. */
export type FrameworkErrorReason =
  /** The framework was torn down or its failover timeout expired. Its id cannot be used again. */
  | "framework-removed"
  /** Another scheduler has subscribed with the same framework id. */
  | "failed-over";

/** The Mesos scheduler API has no error codes. Its fixed messages are translated here, and only here. */
const REASONS: readonly (readonly [message: string, reason: FrameworkErrorReason])[] = [
  ["Framework has been removed", "framework-removed"],
  ["Framework failed over", "failed-over"],
];

export class FrameworkError extends Error {
  readonly code: FrameworkErrorCode;
  /** Refines `code` where the cause is known. Test this instead of `message`. */
  readonly reason: FrameworkErrorReason | undefined;
  /** The HTTP status, where there was one. */
  readonly status: number | undefined;

  constructor(code: FrameworkErrorCode, message: string, status?: number) {
    super(message);
    this.name = "FrameworkError";
    this.code = code;
    this.reason = REASONS.find(([text]) => message.includes(text))?.[1];
    this.status = status;
  }
}

/** A project may hold the SDK twice, in `@tepui/sdk` and for its tests in `tepui`: each knows the errors of the other. */
const MARK = Symbol.for("tepui.FrameworkError");
Object.defineProperty(FrameworkError.prototype, MARK, { value: true });
Object.defineProperty(FrameworkError, Symbol.hasInstance, { value: hasInstance });

/** Classes that extend it inherit this, and have only instances of their own. */
function hasInstance(this: unknown, value: unknown): boolean {
  if (this === FrameworkError) return value instanceof Error && MARK in value;
  return Function.prototype[Symbol.hasInstance].call(this, value);
}
