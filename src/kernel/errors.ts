// Helpers for inspecting caught errors, whose type is unknown.

export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Whether the error has one of these system error codes, such as ENOENT. */
export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof Error && "code" in error && codes.includes(String(error.code));
}

/** Includes an exceeded quota. */
export function isDiskFull(error: unknown): boolean {
  return hasCode(error, "ENOSPC", "EDQUOT");
}

/** Other programs, such as containerd and runc, pass on only the text of ENOSPC. */
export function mentionsFullDisk(text: string): boolean {
  return /no space left on device/i.test(text);
}

/** The stack trace if there is one, otherwise the message. */
export function errorStack(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** Wraps a thrown value that is not an Error. */
export function toError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

/** For the failure of a file operation: rethrows any error but that of a path that does not exist. */
export function ifMissing(error: unknown): undefined {
  if (!hasCode(error, "ENOENT", "ENOTDIR")) throw error;
}
