// Recognizes runc's exec failures, which it reports only as error text.
import { RuntimeFailure } from "../../runtime.ts";

/** Returns undefined for any other error. */
export function toExecFailure(error: unknown): RuntimeFailure | undefined {
  const match = error instanceof Error ? /exec: "(.*?)": (.*?)(: unknown)?$/.exec(error.message) : null;
  if (match === null) return undefined;
  const text = `cannot run "${match[1]}" in the image: ${match[2]}`;
  return new RuntimeFailure("command-not-found", text, { cause: error });
}
