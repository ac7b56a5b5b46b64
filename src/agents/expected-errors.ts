// Turns the errors that a caller expects into values. Any other error is thrown on, so that an unreadable file is never
// taken for a missing one.
import { hasCode } from "../kernel/errors.ts";

/** An error handler that turns these error codes into a value. */
export function orElse<T>(value: T, ...codes: readonly string[]): (error: unknown) => T {
  return (error) => {
    if (!hasCode(error, ...codes)) throw error;
    return value;
  };
}

/** The same for a synchronous call. */
export function unless<T>(codes: readonly string[], call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if (!codes.some((code) => hasCode(error, code))) throw error;
    return undefined;
  }
}

/** For a caller that expects every error. */
export function unlessFailed<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

export function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
