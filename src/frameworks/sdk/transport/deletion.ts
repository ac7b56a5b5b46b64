// A deletion names its object, and the name may belong to a new object by the time that the request is sent again.
import { FrameworkError, outcomeUnknown } from "../errors.ts";

export type BeforeRetry = () => Promise<void>;

/** For an object that cannot be told from a later one of its name. */
export function neverRetry(subject: string): BeforeRetry {
  const message = `the leader was lost before it confirmed the deletion of ${subject}: check whether that still exists`;
  return () => Promise.reject(outcomeUnknown(message));
}

/**
 * Call before the first attempt.
 * @param identify returns what distinguishes the object from others of its name, or undefined if it finds none
 */
export async function retryWhileSame(
  subject: string,
  identify: () => Promise<string | number | undefined>,
): Promise<BeforeRetry> {
  // The deletion reports its own refusal, and may need other rights.
  const first = await identify().catch((error: unknown) => {
    if (!(error instanceof FrameworkError) || error.status === undefined) throw error;
  });
  if (first === undefined) return neverRetry(subject);
  return async () => {
    if ((await identify()) !== first) throw new FrameworkError("refused", `${subject} was removed`, 404);
  };
}
